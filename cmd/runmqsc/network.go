package main

// \network draws the queue managers around this one, as qmgrd network does.

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"strconv"

	"github.com/qmgrd/qmgrd/cmd/internal/interrupt"
	"github.com/qmgrd/qmgrd/internal/admin/diagnosis/netview"
	"github.com/qmgrd/qmgrd/internal/base/adminsock"
)

func (s *session) network(ctx context.Context, wait string) error {
	d, err := s.direct("network")
	if err != nil {
		return err
	}
	seconds, err := wholeSeconds(cmp.Or(wait, strconv.Itoa(netview.DefaultWait)))
	if err != nil {
		return fmt.Errorf(`\network %s: %w`, cellText(wait), err)
	}
	ctx, stop := interrupt.NotifyContext(ctx, os.Interrupt)
	defer stop()
	var view netview.View
	request := adminsock.Request{Method: http.MethodPost, Path: "/qmgrd/network", Query: url.Values{"wait": {seconds}},
		IfBroken: adminsock.Unchanged}
	if err := d.fetch(ctx, request, &view); err != nil {
		return fmt.Errorf(`\network: %w`, err)
	}
	_, err = fmt.Fprint(s.out, view.Text(s.width()))
	return err
}
