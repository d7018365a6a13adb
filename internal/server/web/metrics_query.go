package web

import (
	"net/http"
	"net/url"
	"strings"

	"github.com/qmgrd/qmgrd/internal/admin/monitor"
	"github.com/qmgrd/qmgrd/internal/server/web/exchange"
)

// scrapeOptions reads the query of GET /metrics. Parameters other than queue and topic only get a warning, because released versions
// accept any query. URL.Query would drop a name with an unescaped %, and so select every queue.
func scrapeOptions(response http.Header, query string) (o monitor.Options, _ error) {
	lists := map[string]func(string) error{"queue": o.Queues.AddQueues, "topic": o.Topics.AddTopics}
	for parameter := range strings.SplitSeq(query, "&") {
		key, value, _ := strings.Cut(parameter, "=")
		key, _ = url.QueryUnescape(key)
		add := lists[key]
		if add == nil {
			if parameter != "" {
				response.Set("Warning", `299 - "parameters other than queue and topic have no effect"`)
			}
			continue
		}
		list, err := url.QueryUnescape(value)
		if err != nil {
			return o, exchange.Refuse("MQWB9104E", "%s=%s: write %% as %%25", key, exchange.Clip(value))
		}
		if err := add(list); err != nil {
			return o, exchange.Refuse("MQWB9104E", "%s: %v", key, err)
		}
	}
	return o, nil
}
