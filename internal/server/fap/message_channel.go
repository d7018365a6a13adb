package fap

import "github.com/qmgrd/qmgrd/internal/wire"

// passToMessageChannel lends the connection to the message channel engine until the channel ends. The caller sends
// nothing after INITIAL_DATA until it is answered, so the read buffer is empty.
func (k *socket) passToMessageChannel(id *wire.ID) error {
	k.deadline.Stop()
	k.s.busy.Add(-1)
	defer k.s.busy.Add(1)
	k.s.opt.MessageChannel(k.nc, id)
	return errGoodbye
}
