package console

import (
	"cmp"
	"slices"

	"github.com/qmgrd/qmgrd/internal/base/memory/alarm"
	"github.com/qmgrd/qmgrd/internal/base/memory/membudget"
	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// Overview is the state of the queue manager as a whole. Sizes are in bytes, and times in Unix milliseconds.
type Overview struct {
	Time         int64         `json:"time"`
	Started      int64         `json:"started"`
	Connections  int           `json:"connections"`
	Memory       Memory        `json:"memory"`
	Disk         Disk          `json:"disk"`
	Discards     []Discard     `json:"discards"`     // most frequent first
	Certificates []Certificate `json:"certificates"` // earliest expiry first
}

// Memory is what the Go runtime holds, including garbage that it has not collected yet.
type Memory struct {
	Used   uint64 `json:"used"`
	Budget int64  `json:"budget"`
	Tight  bool   `json:"tight"`
	// The alarm's figures are left out without a memory limit.
	Level   string `json:"level,omitempty"`
	Lasting int64  `json:"lasting,omitempty"` // Used without garbage
	FullAt  int64  `json:"fullAt,omitempty"`
	Limit   int64  `json:"limit,omitempty"`
}

// Disk describes the file system of the data directory. Total is 0 if it is unknown.
type Disk struct {
	Total int64  `json:"total"`
	Free  int64  `json:"free"`
	Log   uint64 `json:"log"`
	Full  bool   `json:"full"`
}

// Discard counts the messages discarded for one reason since the start.
type Discard struct {
	Reason   string `json:"reason"`
	Messages int64  `json:"messages"`
}

// Certificate is a certificate that the queue manager presents or trusts.
type Certificate struct {
	Label   string `json:"label"`
	Expires int64  `json:"expires"`
}

// Summarize returns the overview. It reads certificates from the features' metrics and, unlike a scrape, does not list queues or topics.
func Summarize(m *qmgr.Manager, features []obs.Source, diskSpace func(dir string) (total, free int64)) Overview {
	status := m.Status()
	o := Overview{Time: m.Clock().Now().UnixMilli(), Started: status.Started.UnixMilli(), Connections: status.Connections,
		Memory: readMemory(m.Alarm.Last()), Disk: Disk{Log: status.Store.LogBytes, Full: m.DiskFull()},
		Discards: []Discard{}, Certificates: []Certificate{}}
	o.Disk.Total, o.Disk.Free = diskSpace(status.Dir)
	m.Discards().Source(m.Name())(o.add)
	for _, source := range features {
		source(o.add)
	}
	slices.SortStableFunc(o.Discards, func(a, b Discard) int { return cmp.Compare(b.Messages, a.Messages) })
	slices.SortFunc(o.Certificates, func(a, b Certificate) int {
		return cmp.Or(cmp.Compare(a.Expires, b.Expires), cmp.Compare(a.Label, b.Label))
	})
	return o
}

func (o *Overview) add(s obs.Sample) {
	label := func(name string) string { return s.Values[slices.Index(s.Labels, name)] }
	switch value := int64(s.Value); s.Name {
	case "qmgrd_discarded_messages_total":
		if value > 0 {
			o.Discards = append(o.Discards, Discard{label("reason"), value})
		}
	case "qmgrd_certificate_expiry_timestamp_seconds":
		o.Certificates = append(o.Certificates, Certificate{label("label"), value * 1000})
	case "qmgrd_nativeha_certificate_expiry_timestamp_seconds":
		o.Certificates = append(o.Certificates, Certificate{"replication", value * 1000})
	}
}

func readMemory(r alarm.Reading) Memory {
	memory := Memory{Used: uint64(membudget.Held()), Budget: membudget.Limit(), Tight: membudget.Tight()}
	if r.Limited {
		memory.Level, memory.Lasting, memory.FullAt, memory.Limit = r.Level.String(), r.Used, r.FullAt, r.Limit
	}
	return memory
}
