package daemon

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/qmgrd/qmgrd/internal/admin/diagnosis"
	"github.com/qmgrd/qmgrd/internal/ha/recovery"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

// findings reports what a status shows of the instances and the recovery group. r and ha are nil without replication.
func (r *replication) findings(ha *api.NativeHA) []diagnosis.Finding {
	if ha == nil || r.instance.Load() == nil {
		return nil
	}
	if ha.Waiting != "" {
		return append([]diagnosis.Finding{waitingFinding(ha)}, r.certificateFindings()...)
	}
	return slices.Concat(r.certificateFindings(), recoveryFindings(ha.Groups, r.instance.Load().GroupWarnings(ha)),
		instanceFindings(r.opt.Name, ha, r.clk.Now().Sub(r.began) >= joinTime))
}

func waitingFinding(ha *api.NativeHA) diagnosis.Finding {
	f := diagnosis.Finding{Kind: "instance", Name: ha.Instance, Problem: diagnosis.NotInSync, Cause: ha.Waiting, Warning: ha.Waiting}
	if active := ha.Active().Name; active == "" || active == ha.Instance {
		f.Severe, f.Problem = true, diagnosis.NoQuorum
	}
	return f
}

// recoveryFindings takes the result of recovery.Status.Warnings, which begins with any status other than Normal.
func recoveryFindings(groups *recovery.Status, warnings []string) (list []diagnosis.Finding) {
	for i, text := range warnings {
		f := diagnosis.Finding{Kind: "recovery group", Name: groups.Remote.Name, Problem: diagnosis.RecoveryWarning, Cause: text,
			Warning: text}
		if i == 0 && groups.Status != recovery.Normal {
			f.Problem, f.Cause = groups.Status, cmp.Or(groups.Problem, "the copy is not in sync")
			if groups.Lag >= 1 && !groups.InSync() && groups.Status != recovery.Partitioned {
				f.Cause += fmt.Sprintf("; it is %.0f seconds behind", groups.Lag)
			}
		}
		list = append(list, f)
	}
	return list
}

func instanceFindings(manager string, ha *api.NativeHA, othersHadTime bool) (list []diagnosis.Finding) {
	for _, instance := range ha.Instances {
		subject := "instance " + instance.Name
		f := diagnosis.Finding{Kind: "instance", Name: instance.Name}
		owner := f
		if instance.Name == ha.Instance {
			owner = diagnosis.Finding{Kind: "queue manager", Name: manager}
		}
		list = append(list, damageFindings(owner, subject, "it waits for a good copy", instance.Damaged, instance.Repairs)...)

		notReady := instance.NotReady != "" && len(ha.Instances) > 1
		if notReady {
			f.Problem, f.Cause = diagnosis.NotReady, instance.NotReady
			list = append(list, f.WithWarning(subject+" could not take over: "+instance.NotReady))
		}
		f.Problem = diagnosis.NotInSync
		f.Cause = "the queue manager would stop if it lost another instance; dspmq -o nativeha -x shows its state"
		switch {
		case instance.Progress != "":
			f.Cause = "it is " + instance.Progress + "; " + f.Cause
			list = append(list, f.WithWarning(subject+" is "+instance.Progress))
		case instance.InSync, notReady, len(ha.Instances) == 1:
		case othersHadTime:
			list = append(list, f.WithWarning(subject+" is not in sync; "+f.Cause))
		default:
			list = append(list, f)
		}
	}
	return list
}
