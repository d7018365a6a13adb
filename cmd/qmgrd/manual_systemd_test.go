//go:build !race && !invariants

package main

import (
	"strings"
	"testing"

	"github.com/qmgrd/qmgrd/internal/base/testtier"
	"github.com/qmgrd/qmgrd/internal/tests/testnet/guide"
)

// adminGroupScript runs $SETUP and $USE. It changes no account: the group of an existing user stands in for mqm. Only root
// can act as other users, so anybody else checks the permissions alone.
const adminGroupScript = `member=$(id -un)
if [ $UID = 0 ]; then member=nobody; fi
group=$(id -gn $member) USER=$member
sudo() {
  case $1 in
    groupadd | usermod) ;;
    systemctl) qmgrd stop QM1 -w; qmgrd start QM1 --detach ;;
    *) "$@" ;;
  esac
}
relocate() { sed "s|mqm|$group|; s|/var/lib/qmgrd|$QMGRD_DATA|" <<<"$1"; }
administer() { echo 'ALTER QMGR DESCR(X)' | "$@" bash -ec "$(relocate "$USE")"; }
as() { administer setpriv --reuid "$1" --regid "$(id -g "$1")" --clear-groups env PATH="$PWD:$PATH"; }
qmgrd create QM1
qmgrd start QM1 --detach
eval "$(relocate "$SETUP")"
[ "$(stat -c '%G %a' data/QM1 data/QM1/admin.sock | xargs)" = "$group 750 $group 660" ]
administer
if [ $UID = 0 ]; then
  install "$BUILT/runmqsc" .
  chmod a+rx .. . data
  as $member
  if as daemon; then exit 1; fi
fi
`

func TestAdminGroupRecipeRunsAsPrinted(t *testing.T) {
	testtier.Long(t)
	runScript(t, adminGroupScript, "SETUP="+guide.Find(t, "systemd.md", "groupadd"), "USE="+guide.Find(t, "systemd.md", "export QMGRD_DATA"))
}

func TestSystemdHTTPSRecipeRunsAsPrinted(t *testing.T) {
	testtier.Long(t)
	_, command, _ := strings.Cut(guide.Find(t, "systemd.md", "--http"), "ExecStart=/usr/local/bin/")
	command, _, _ = strings.Cut(strings.NewReplacer("%I", "QM1", "/var/lib/qmgrd", "data").Replace(command), "\n")
	runScript(t, command+" --detach\nqmgrd user add QM1 admin --group mqm <<<passw0rd\nrunmqsc QM1 <<<'REFRESH SECURITY'\nadmits_only_admin")
}
