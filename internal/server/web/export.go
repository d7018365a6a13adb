package web

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"strconv"

	"github.com/qmgrd/qmgrd/internal/admin/executor"
	"github.com/qmgrd/qmgrd/internal/admin/export"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// exportOptions reads which part of a queue manager is to be exported, in the words of dmpmqcfg.
func exportOptions(q url.Values, all, mqOnly bool) export.Options {
	return export.Options{All: all, MQOnly: mqOnly, Export: q.Get("export"), Type: q.Get("type"), Name: q.Get("name"),
		Format: q.Get("format")}
}

// export refuses what is not known before anything is sent.
func (s *Server) export(ctx context.Context, w io.Writer, o export.Options) error {
	if err := o.Check(); err != nil {
		return exchange.Refuse("MQWB9104E", "%v", err)
	}
	return export.Write(ctx, s.opt.Manager, w, o)
}

// getExport writes the MQSC that makes the same objects again.
func (s *Server) getExport(w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	all, err := flag(q.Get("all"))
	if err != nil {
		return err
	}
	mqOnly, err := flag(q.Get("mq-only"))
	if err != nil {
		return err
	}
	out, err := exchange.NewStream(w)
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	o := exportOptions(q, all, mqOnly)
	if id := exchange.IdentityOf(r); !id.Admin {
		o.Sees = executor.NewViewer(s.opt.Manager, id).Sees
	}
	return s.export(r.Context(), out, o)
}

func flag(v string) (bool, error) {
	if v == "" {
		return false, nil
	}
	b, err := strconv.ParseBool(v)
	if err != nil {
		return false, exchange.Refuse("MQWB9104E", "%s: use true or false", exchange.Clip(v))
	}
	return b, nil
}
