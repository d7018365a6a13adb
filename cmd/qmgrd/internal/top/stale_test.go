package top

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/qmgrd/qmgrd/internal/server/web/api"
)

func TestAnOverdueReplyMarksTheScreen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ticks, replies := make(chan time.Time), make(chan *api.Top)
		s := &topScreen{view: fedView(picture(1)), out: io.Discard, ticks: ticks, size: func() (int, int) { return 80, 24 },
			fetch: func(context.Context) (*api.Top, error) {
				if reply := <-replies; reply != nil {
					return reply, nil
				}
				return nil, errors.New(strings.Repeat("a long address ", 10) + "the cause")
			}}
		go func() { _ = s.run(t.Context()) }()
		want := func(texts ...string) {
			t.Helper()
			synctest.Wait()
			screen := strings.Join(strings.Fields(screenText(s.view, 80, 24)), " ")
			for _, text := range texts {
				if !strings.Contains(screen, text) {
					t.Errorf("no %q in %s", text, screen)
				}
			}
		}
		replies <- picture(2)
		time.Sleep(5 * time.Second)
		want("Running", "ORDERS 20 0% 200 190")
		ticks <- time.Time{}
		time.Sleep(3 * time.Second)
		want("QM1 NO REPLY for 8s", "commits/s -", "ORDERS 20 0% - -")
		replies <- nil
		time.Sleep(time.Minute)
		want("NO REPLY for 1m08s", "the cause")
		ticks <- time.Time{}
		synctest.Wait()
		replies <- picture(70)
		want("Running", "ORDERS 20 0% 200 190")
	})
}
