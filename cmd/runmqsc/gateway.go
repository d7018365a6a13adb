package main

import (
	"net/url"
	"strconv"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/paths"
)

// useGateway prepares indirect mode (-w), in which a local queue manager passes the commands to the named one. It applies
// if -m names another queue manager, or if the named one is not local and there is a default.
func (s *session) useGateway() error {
	if s.f.wait == 0 || s.f.gateway == s.qmgr || s.f.gateway == "" && s.exists() {
		return nil
	}
	gateway := session{f: &flags{data: s.f.data, qmgr: s.f.gateway}}
	if err := gateway.resolve(); err != nil {
		if s.f.gateway == "" {
			return nil // the probe reports that the named queue manager does not exist
		}
		return err
	}
	d := newDoor(paths.Socket(s.dir, gateway.qmgr), gateway.qmgr)
	d.target = s.qmgr
	s.door = d
	return nil
}

// indirect adds the target to a script's query. It returns how long this program should wait: in indirect mode the gateway
// times each command instead.
func (d *door) indirect(query url.Values, wait time.Duration) time.Duration {
	if d.target == "" {
		return wait
	}
	query.Set("target", d.target)
	query.Set("wait", strconv.Itoa(max(1, int(wait.Seconds()))))
	return 0
}
