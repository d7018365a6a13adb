package trial

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/rs/zerolog"

	"github.com/qmgrd/qmgrd/internal/base/clock"
	"github.com/qmgrd/qmgrd/internal/mqsc/load"
)

const (
	// A check waits only so long for its trial, because a standby cannot take over meanwhile. The first precedes the announcement
	// of the standby, which should not seem ready for want of a result.
	firstWait, laterWait = 2 * time.Second, 100 * time.Millisecond
	// restFactor keeps the trials to a part of one CPU while definitions keep changing.
	restFactor = 4
)

// Runner repeats the trial in the background when the scripts or the definitions have changed. One goroutine uses it.
type Runner struct {
	Clock clock.Clock
	Log   *zerolog.Logger

	last    result
	running chan result // nil between trials
	cancel  context.CancelFunc
}

type result struct {
	digest  string // of the input
	fault   error
	unknown error     // why there is no verdict
	next    time.Time // of the next trial, at the earliest
}

// Check returns the command that would end the start, according to the last complete trial. It returns nil if that is unknown.
func (r *Runner) Check(ctx context.Context, s Start) error {
	if len(s.Scripts) == 0 {
		return nil
	}
	wait := laterWait
	if r.cancel == nil {
		wait = firstWait
	}
	if r.running == nil {
		if r.Clock.Now().Before(r.last.next) {
			return r.last.fault
		}
		r.begin(ctx, s)
	}
	select {
	case done := <-r.running:
		r.finish(done)
	case <-r.Clock.After(wait):
	case <-ctx.Done():
	}
	return r.last.fault
}

// Close cancels a trial in progress, and waits for it.
func (r *Runner) Close() {
	if r.running != nil {
		r.cancel()
		<-r.running
		r.running = nil
	}
}

func (r *Runner) begin(ctx context.Context, s Start) {
	ctx, r.cancel = context.WithCancel(ctx)
	done, last := make(chan result, 1), r.last
	r.running = done
	go func() { done <- s.tryIfChanged(ctx, r.Clock, last) }()
}

func (r *Runner) finish(done result) {
	r.cancel()
	r.running = nil
	if done.unknown != nil && r.last.unknown == nil && !errors.Is(done.unknown, context.Canceled) {
		r.Log.Warn().Err(done.unknown).Msg("this instance cannot tell whether the commands of its start-up scripts would succeed")
	}
	r.last = done
}

func (s Start) tryIfChanged(ctx context.Context, clk clock.Clock, last result) result {
	in, err := s.read(ctx)
	if errors.Is(err, ErrTooLarge) {
		return result{unknown: err, next: clk.Now().Add(RetryPause)}
	}
	if err != nil || in.definitions == nil {
		return result{unknown: err}
	}
	pause := PauseAfter(in.size)
	if in.digest != last.digest {
		began := clk.Now()
		last.digest = in.digest
		last.fault, last.unknown = s.try(ctx, in)
		pause += restFactor * clk.Now().Sub(began)
	}
	last.next = clk.Now().Add(pause)
	return last
}

// input is everything that decides a trial.
type input struct {
	definitions []byte
	scripts     [][]byte
	size        int
	digest      string
}

func (s Start) read(ctx context.Context) (in input, err error) {
	in.definitions, err = s.Definitions(ctx)
	if err != nil || in.definitions == nil {
		return input{}, err
	}
	in.size = len(in.definitions)
	sum := sha256.New()
	fmt.Fprintln(sum, s.Scripts, s.Inserts, sha256.Sum256(in.definitions))
	for _, script := range s.Scripts {
		text, err := readScript(script.Name, s.Values, sizeLimit()-int64(in.size))
		if err != nil {
			return input{}, err
		}
		in.scripts = append(in.scripts, text)
		in.size += len(text)
		fmt.Fprintln(sum, sha256.Sum256(text))
	}
	in.digest = string(sum.Sum(nil))
	return in, nil
}

// readScript returns a script with the ESQL files that it names.
func readScript(name string, values map[string]string, limit int64) ([]byte, error) {
	if info, err := os.Stat(name); err == nil && !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s can be read only once", name)
	}
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	whole := load.Expand(name, f, values, func(error) {}) // a missing source is a syntax error too
	text, err := io.ReadAll(io.LimitReader(whole, limit+1))
	if int64(len(text)) > limit {
		return nil, ErrTooLarge
	}
	return text, err
}
