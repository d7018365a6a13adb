package paths

import (
	"errors"
	"os/exec"
	"os/user"
	"strconv"
	"syscall"
)

// nobody stands in for the user or group mqm until it exists.
const nobody = 65534

// DeniedToMQM reports whether the user mqm is known to be unable to run a program, or to enter a directory. The caller must be root.
func DeniedToMQM(name string) bool {
	_, denied := errors.AsType[*exec.ExitError](testAsMQM(`test -x "$0"`, name))
	return denied
}

// controlledByMQM reports whether the user mqm can replace every file in a directory. The caller must be root.
func controlledByMQM(dir string) bool {
	return testAsMQM(`test -w "$0/." && test ! -k "$0/."`, dir) == nil
}

// testAsMQM asks a process of mqm, because a file's mode does not show what an ACL or a file server allows.
func testAsMQM(condition, name string) error {
	id := &syscall.Credential{Uid: nobody, Gid: nobody}
	if account, err := user.Lookup(MQMUser); err == nil {
		id.Uid, id.Gid = numericID(account.Uid), numericID(account.Gid)
		groups, _ := account.GroupIds() // fewer groups grant less
		for _, group := range groups {
			id.Groups = append(id.Groups, numericID(group))
		}
	}
	if group, err := user.LookupGroup(MQMUser); err == nil {
		id.Groups = append(id.Groups, numericID(group.Gid))
	}
	command := exec.Command("/bin/sh", "-c", condition, name)
	command.Dir, command.Env, command.SysProcAttr = "/", []string{}, &syscall.SysProcAttr{Credential: id}
	return command.Run()
}

func numericID(text string) uint32 {
	id, err := strconv.ParseUint(text, 10, 32)
	if err != nil {
		return nobody
	}
	return uint32(id)
}
