package web

import (
	"net/http"
	"net/url"
	"strings"

	"github.com/qmgrd/qmgrd/internal/admin/monitor"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// scrapedQueues reads the query of GET /metrics. Parameters other than queue only get a warning, because released versions
// accept any query. URL.Query would drop a name with an unescaped %, and so select every queue.
func scrapedQueues(response http.Header, query string) (queues monitor.Selection, _ error) {
	for parameter := range strings.SplitSeq(query, "&") {
		key, value, _ := strings.Cut(parameter, "=")
		if key, _ = url.QueryUnescape(key); key != "queue" {
			if parameter != "" {
				response.Set("Warning", `299 - "parameters other than queue have no effect"`)
			}
			continue
		}
		list, err := url.QueryUnescape(value)
		if err != nil {
			return queues, exchange.Refuse("MQWB9104E", "queue=%s: write %% as %%25", exchange.Clip(value))
		}
		if err := queues.Add(list); err != nil {
			return queues, exchange.Refuse("MQWB9104E", "queue: %v", err)
		}
	}
	return queues, nil
}
