// Command testserver serves the client protocol for tests with real clients, from a queue manager that stores nothing. Every client
// is an administrator, so it listens on the loopback interface only.
package main

import (
	"context"
	"flag"
	"fmt"
	"net"
	"os"
	"os/signal"
	"strings"
	"sync"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/admin/pcf"
	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/server/fap"
	"github.com/qmgrd/qmgrd/internal/tests/faptest"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "testserver:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	f := flag.NewFlagSet("testserver", flag.ContinueOnError)
	port := f.Int("port", 0, "port; the address really bound is printed")
	name := f.String("qmgr", "QM1", "queue manager's name")
	queues := f.String("queues", "Q1,Q2", "local queues")
	share := f.Int("sharecnv", 10, "SHARECNV")
	plain := f.Bool("plain", true, "clients may send readable passwords")
	beat := f.Int("hbint", 300, "HBINT")
	user := f.String("user", "", "user:password that is asked for")
	level := f.Uint("level", 0, "highest protocol level, 0 for the highest known")
	if err := f.Parse(args); err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	log := zerolog.New(os.Stderr).Level(zerolog.DebugLevel)
	m, err := faptest.Open(*name, &log, strings.Split(*queues, ",")...)
	if err != nil {
		return err
	}
	var loops sync.WaitGroup
	defer loops.Wait()
	defer m.Close()
	m.Instance.ShareCnv, m.Instance.Heartbeat, m.Instance.PlainPasswords = int32(*share), int32(*beat), *plain
	m.Instance.Level = byte(*level)
	if u, p, ok := strings.Cut(*user, ":"); ok {
		m.Users = map[string]string{u: p}
	}
	srv := pcf.NewServer(m.QMgr, clock.Real(), &log, "root")
	if err := srv.Start(ctx, func(loop func(context.Context) error) { loops.Go(func() { _ = loop(ctx) }) }); err != nil {
		return err
	}
	l, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", *port))
	if err != nil {
		return err
	}
	fmt.Println(l.Addr())
	return fap.Serve(ctx, l, m, fap.Options{Log: &log})
}
