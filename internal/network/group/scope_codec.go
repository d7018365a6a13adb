package group

import (
	"compress/gzip"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/qmgrd/qmgrd/internal/auth"
	"github.com/qmgrd/qmgrd/internal/mqsc/attr"
	"github.com/qmgrd/qmgrd/internal/network/group/sharing"
)

const maxUnpacked = 256 << 20

// remoteCommand is a command for another member, which checks the user against its own authority records.
type remoteCommand struct {
	Command attr.Command
	User    auth.Identity
}

// remoteReply is an attr.Reply in which each attribute is described once.
type remoteReply struct {
	CC, RC   int32
	Messages []attr.Message
	Text     []string
	Rows     []remoteRow
	Attrs    map[int]*attr.Attr
}

type remoteRow struct {
	ID, Title string
	Items     []remoteItem
}

type remoteItem struct {
	Key, Value string
	Attr       int
}

func rowsOf(r *attr.Reply) []attr.Row {
	if r.Rows == nil {
		return nil
	}
	return slices.Collect(r.Rows)
}

func remote(r *attr.Reply) remoteReply {
	out := remoteReply{CC: r.CC, RC: r.RC, Messages: r.Msgs, Text: r.Text, Attrs: map[int]*attr.Attr{}}
	numbers := map[*attr.Attr]int{}
	for _, row := range rowsOf(r) {
		items := make([]remoteItem, len(row.Items))
		for i, item := range row.Items {
			if numbers[item.Attr] == 0 {
				n := len(numbers) + 1
				numbers[item.Attr], out.Attrs[n] = n, item.Attr
			}
			items[i] = remoteItem{item.Key, item.Val, numbers[item.Attr]}
		}
		out.Rows = append(out.Rows, remoteRow{row.ID, row.Title, items})
	}
	return out
}

func (r remoteReply) local() *attr.Reply {
	out := &attr.Reply{CC: r.CC, RC: r.RC, Msgs: r.Messages, Text: r.Text}
	rows := make([]attr.Row, len(r.Rows))
	for i, row := range r.Rows {
		rows[i] = attr.Row{ID: row.ID, Title: row.Title}
		for _, item := range row.Items {
			rows[i].Items = append(rows[i].Items, attr.Item{Key: item.Key, Val: item.Value, Attr: r.Attrs[item.Attr]})
		}
	}
	if len(rows) > 0 {
		out.Rows = slices.Values(rows)
	}
	return out
}

func pack(v any) (string, error) {
	var packed strings.Builder
	w := gzip.NewWriter(&packed)
	if err := errors.Join(json.NewEncoder(w).Encode(v), w.Close()); err != nil {
		return "", err
	}
	if packed.Len() > sharing.MaxValue {
		return "", errors.New("the command or its reply is over 1 MiB when compressed; select fewer objects")
	}
	return packed.String(), nil
}

func unpack(packed string, v any) error {
	r, err := gzip.NewReader(strings.NewReader(packed))
	if err != nil {
		return err
	}
	return json.NewDecoder(io.LimitReader(r, maxUnpacked)).Decode(v)
}
