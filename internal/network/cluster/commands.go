package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/mqsc/command"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/network/cluster/repos"
)

func (s *Service) commands() []executor.Command {
	return []executor.Command{
		{Verb: "DISPLAY", Object: "CLUSQMGR", Run: s.displayMembers},
		{Verb: "DISPLAY", Object: "TCLUSTER", Run: onlyClusterObjects(s.displayTopics)},
		{Verb: "DISPLAY", Object: "APSTATUS", Run: s.displayApplications},
		{Verb: "SUSPEND", Object: "QMGR", Run: s.suspendOrResume},
		{Verb: "RESUME", Object: "QMGR", Run: s.suspendOrResume},
		{Verb: "REFRESH", Object: "CLUSTER", Run: s.refresh},
		{Verb: "RESET", Object: "CLUSTER", Run: s.reset},
	}
}

func notMember(cluster string) *attr.Reply {
	return command.Conflict(mqi.MQRCCF_CLUSTER_NAME_CONFLICT, cluster, "this queue manager has no cluster-receiver in that cluster")
}

func outcome(req *executor.Request, err error) *attr.Reply {
	if err != nil {
		return command.Refused(err, command.MsgUnexpected, err.Error())
	}
	return req.Success()
}

// receivers returns the local cluster-receivers of a cluster.
func (v *view) receivers(cluster string) repos.Records {
	if c, ok := v.clusters[cluster]; ok {
		return c.own.Receivers()
	}
	return nil
}

func (s *Service) suspendOrResume(req *executor.Request) *attr.Reply {
	c, v := req.Command(), s.current()
	if c.Has("FACILITY") || c.Has("LOG") {
		return command.Failed(mqi.MQRCCF_COMMAND_FAILED, command.MsgOtherPlatform, c.Verb+" QMGR FACILITY or LOG")
	}
	clusters := s.clusterNames(command.ParamOf(c, "CLUSTER"), command.ParamOf(c, "CLUSNL"))
	if len(clusters) == 0 {
		return command.Conflict(mqi.MQRCCF_CLUSTER_NAME_CONFLICT, s.qm.Name(), "CLUSTER is blank, or the namelist in CLUSNL is missing or empty")
	}
	for _, cluster := range clusters {
		if len(v.receivers(cluster)) == 0 {
			return notMember(cluster)
		}
	}
	s.suspension.Lock()
	defer s.suspension.Unlock()
	var err error
	for _, cluster := range clusters {
		if c.Verb == "SUSPEND" {
			err = errors.Join(err, s.suspend(cluster, command.ParamOf(c, "MODE") == "FORCE"))
		} else {
			err = errors.Join(err, s.resume(cluster))
		}
	}
	return outcome(req, err)
}

func (s *Service) suspend(cluster string, force bool) error {
	var halt repos.Records
	if force {
		halt = s.view.Load().receivers(cluster)
	}
	err := s.update(func(r *repository) error {
		r.step(cluster, repos.Suspend(true))
		for _, receiver := range halt {
			r.halted[receiver.Name()] = true
			r.write(true, keyHalted, receiver.Name())
		}
		return nil
	})
	if err != nil || !force {
		return err
	}
	// The exchange with a full repository needs the receivers.
	s.await(s.ctx, queryWait, func(v *view) bool { return v.clusters[cluster].published() })
	for _, receiver := range halt {
		e := s.execute("STOP CHANNEL('" + receiver.Name() + "') MODE(FORCE)")
		if !hasReason(e, mqi.MQRCCF_CHANNEL_NOT_ACTIVE) && !hasReason(e, mqi.MQRCCF_CHANNEL_NOT_FOUND) { // it may have been deleted meanwhile
			err = errors.Join(err, e)
		}
	}
	return err
}

func (s *Service) resume(cluster string) error {
	var restart []string
	err := s.update(func(r *repository) error {
		r.step(cluster, repos.Suspend(false))
		for _, receiver := range s.view.Load().receivers(cluster) {
			if name := receiver.Name(); r.halted[name] {
				restart = append(restart, name)
			}
		}
		return nil
	})
	for _, name := range restart {
		err = errors.Join(err, s.restartReceiver(name))
	}
	return err
}

// restartReceiver keeps the record of a stopped receiver until it has started, so that an interrupted RESUME QMGR can be repeated.
func (s *Service) restartReceiver(name string) error {
	err := s.execute("START CHANNEL('" + name + "')")
	if err != nil && !hasReason(err, mqi.MQRCCF_CHANNEL_IN_USE) {
		return err
	}
	return s.update(func(r *repository) error {
		delete(r.halted, name)
		r.erase(keyHalted, name)
		return nil
	})
}

func (s *Service) refresh(req *executor.Request) *attr.Reply {
	c := req.Command()
	event := repos.Refresh{Repositories: command.Yes(c, "REPOS")}
	var clusters []string
	for name, state := range s.current().clusters {
		if !objdef.Generic(c.Name, name) || len(state.own.Receivers()) == 0 {
			continue
		}
		if event.Repositories && state.own.Full {
			return command.Conflict(mqi.MQRCCF_REPOS_VALUE_ERROR, name, "REPOS(YES) cannot be used on a full repository")
		}
		clusters = append(clusters, name)
	}
	if len(clusters) == 0 && c.Name != "*" {
		return notMember(c.Name)
	}
	defer s.callRepositories(clusters)
	return outcome(req, s.update(func(r *repository) error {
		for _, cluster := range clusters {
			if r.step(cluster, event); event.Repositories {
				r.forgetNames(cluster)
				r.refreshed[cluster] = s.now().Unix()
			}
		}
		return nil
	}))
}

func (s *Service) reset(req *executor.Request) *attr.Reply {
	c := req.Command()
	if state := s.current().clusters[c.Name]; !state.joined || !state.own.Full {
		return command.Conflict(mqi.MQRCCF_COMMAND_FAILED, c.Name, "RESET CLUSTER must be run on a full repository of the cluster")
	}
	name, qmid := command.ParamOf(c, "QMNAME"), command.ParamOf(c, "QMID")
	var refusal *attr.Reply
	err := s.update(func(r *repository) error {
		m := r.machines[c.Name]
		switch sets := slices.DeleteFunc(m.Sets(), func(set *repos.Set) bool { return set.Name != name && set.QMID != qmid }); {
		case len(sets) == 0:
			refusal = command.Failed(mqi.MQRCCF_NONE_FOUND, command.MsgNoClusQmgr)
		case len(sets) > 1:
			refusal = command.Conflict(mqi.MQRCCF_PARM_CONFLICT, name, "the name is ambiguous; give a QMID, such as "+sets[0].QMID+" or "+sets[1].QMID)
		case sets[0] == m.Own():
			refusal = command.Conflict(mqi.MQRCCF_PARM_CONFLICT, s.qm.Name(), "a queue manager cannot remove itself; clear CLUSTER on its cluster-receiver")
		default:
			r.step(c.Name, repos.Remove{QMID: sets[0].QMID})
			s.notice(c.Name, fmt.Sprintf("%s (QMID %s) was removed by RESET CLUSTER on %s, run by user %q",
				sets[0].Name, sets[0].QMID, s.qm.Name(), req.Identity().User))
		}
		return nil
	})
	return cmp.Or(refusal, outcome(req, err))
}
