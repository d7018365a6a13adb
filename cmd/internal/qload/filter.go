package qload

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/internal/base/lazy"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/mq"
)

var (
	rangeSyntax = lazy.Regexp(`^([1-9]\d{0,8})?(?:(\.\.|#)([1-9]\d{0,8})?)?$`)
	ageSyntax   = lazy.Regexp(`^(?:(?:(\d{1,4}):)?(\d{1,5}):)?(\d{1,7})$`)
	idSyntax    = lazy.Regexp(`^(x?)([mcg])(.+)$`)
)

// Filter selects the messages that meet all its conditions. The zero value selects every message.
type Filter struct {
	first, last int // positions in the input, from 1; 0 for no limit
	conditions  []func(*mq.Message) bool
}

// FilterFlags are the dmpmqmsg flags that Add accepts.
var FilterFlags = []string{"-r", "-g", "-T", "-s", "-S", "-x", "-X", "-e", "-E"}

// Add adds the condition of one of FilterFlags.
func (f *Filter) Add(flag, value string, now time.Time) (err error) {
	pattern := []byte(value)
	switch strings.ToLower(flag) {
	case "-r":
		return f.setRange(value)
	case "-g":
		return f.addID(value)
	case "-t":
		return f.addAge(value, now)
	case "-x":
		if pattern, err = hex.DecodeString(value); err != nil {
			return errors.New("expected pairs of hexadecimal digits")
		}
	case "-e":
		ebcdic, _ := mqi.LookupCharset(500, mqi.MQENC_NATIVE)
		pattern = ebcdic.Append(nil, value)
	}
	wanted := flag == strings.ToLower(flag)
	f.conditions = append(f.conditions, func(m *mq.Message) bool { return bytes.Contains(m.Body, pattern) == wanted })
	return nil
}

// atoi reads digits that a pattern has checked. An empty string is 0.
func atoi(digits string) int {
	n, _ := strconv.Atoi(digits)
	return n
}

func (f *Filter) setRange(value string) error {
	match := rangeSyntax().FindStringSubmatch(value)
	if match == nil || match[1]+match[3] == "" || strings.HasSuffix(value, "#") {
		return errors.New("expected N, N.., N..M, N#COUNT or #COUNT, counting from 1")
	}
	f.first, f.last = max(1, atoi(match[1])), atoi(match[3])
	switch match[2] {
	case "":
		f.last = f.first
	case "#":
		f.last += f.first - 1
	}
	if f.last != 0 && f.last < f.first {
		return errors.New("the range ends before it starts")
	}
	return nil
}

// RangeAfter returns the value of -r for the part of the range after a position, or "" if there is none.
func (f *Filter) RangeAfter(position int64) string {
	switch {
	case f.last == 0:
		return fmt.Sprintf("%d..", position+1)
	case position < int64(f.last):
		return fmt.Sprintf("%d..%d", position+1, f.last)
	}
	return ""
}

func (f *Filter) addID(value string) (err error) {
	var id mq.ID
	match := idSyntax().FindStringSubmatch(value)
	switch {
	case match == nil, match[1] == "" && len(match[3]) > len(id):
		return errors.New("expected m, c or g and up to 24 characters, or xm, xc or xg and hexadecimal digits")
	case match[1] == "x":
		err = decodeHex(id[:], match[3])
	default:
		copy(id[:], pad(match[3], len(id)))
	}
	which := strings.Index("mcg", match[2])
	f.conditions = append(f.conditions, func(m *mq.Message) bool { return [...]mq.ID{m.MsgID, m.CorrelID, m.GroupID}[which] == id })
	return err
}

func (f *Filter) addAge(value string, now time.Time) error {
	limits := []time.Duration{math.MinInt64, math.MaxInt64}
	for i, part := range strings.SplitN(value, ",", 2) {
		if match := ageSyntax().FindStringSubmatch(part); match != nil {
			limits[i] = time.Duration((atoi(match[1])*24+atoi(match[2]))*60+atoi(match[3])) * time.Minute
		} else if part != "" || len(value) < 2 {
			return errors.New("expected OLDER[,YOUNGER], each as [[DAYS:]HOURS:]MINUTES")
		}
	}
	slices.Sort(limits)
	f.conditions = append(f.conditions, func(m *mq.Message) bool {
		age := now.Sub(m.PutTime)
		return !m.PutTime.IsZero() && age >= limits[0] && age <= limits[1]
	})
	return nil
}

func (f *Filter) skipsAny() bool { return f.first > 1 || len(f.conditions) > 0 }

func (f *Filter) selects(position int, m *mq.Message) bool {
	return position >= f.first && !slices.ContainsFunc(f.conditions, func(holds func(*mq.Message) bool) bool { return !holds(m) })
}
