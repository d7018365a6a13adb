package main

// \explain shows what a put would do, as qmgrd explain does.

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/qmgrd/qmgrd/cmd/internal/duration"
	"github.com/qmgrd/qmgrd/cmd/internal/interrupt"
	"github.com/qmgrd/qmgrd/internal/base/adminsock"
	"github.com/qmgrd/qmgrd/internal/base/textwrap"
)

var explainWord = regexp.MustCompile(`(?:'[^']*'|[^'\s])+`)

// splitWords splits the arguments of a shell command at blanks outside quotes. It keeps the quotes.
func splitWords(arg string) ([]string, error) {
	if strings.Count(arg, "'")%2 == 1 {
		return nil, errors.New("a quote is not closed")
	}
	return explainWord.FindAllString(arg, -1), nil
}

func unquote(word string) string {
	if inner, quoted := strings.CutPrefix(word, "'"); quoted && strings.HasSuffix(inner, "'") {
		return strings.ReplaceAll(inner[:len(inner)-1], "''", "'")
	}
	return word
}

// explainQuery reads the arguments of \explain. As in MQSC, a queue's name is folded to upper case unless it is quoted.
func explainQuery(arg string) (url.Values, error) {
	words, err := splitWords(arg)
	if err != nil {
		return nil, err
	}
	query := url.Values{}
	for i := 0; i < len(words); i++ {
		option, isOption := strings.CutPrefix(words[i], "--")
		name, value, hasValue := strings.Cut(option, "=")
		switch {
		case !isOption && !query.Has("queue") && strings.HasPrefix(option, "'"):
			query.Set("queue", unquote(option))
		case !isOption && !query.Has("queue"):
			query.Set("queue", strings.ToUpper(option))
		case isOption && (option == "persistent" || option == "persistent=true"):
			query.Set("persistent", "yes")
		case isOption && option == "route":
			query.Set("route", "yes")
		case isOption && option == "persistent=false":
			query.Set("persistent", "no")
		case !isOption || !slices.Contains([]string{"topic", "qmgr", "user", "size", "property", "wait"}, name):
			return nil, fmt.Errorf("%s is not valid; use QUEUE or --topic, and --qmgr, --user, --persistent, --size, --property, "+
				"--route or --wait", cellText(words[i]))
		case hasValue:
			query.Add(name, unquote(value))
		case i+1 == len(words):
			return nil, fmt.Errorf("--%s needs a value", name)
		default:
			i++
			query.Add(name, unquote(words[i]))
		}
	}
	for i, wait := range query["wait"] {
		if query["wait"][i], err = wholeSeconds(wait); err != nil {
			return nil, fmt.Errorf("--wait %s: %w", cellText(wait), err)
		}
	}
	return query, nil
}

// wholeSeconds converts a time, which may have a unit, for a request's parameter.
func wholeSeconds(text string) (string, error) {
	seconds, err := duration.Parse[int](text, time.Second)
	return strconv.Itoa(seconds), err
}

func (s *session) explain(ctx context.Context, arg string) error {
	d, err := s.direct("explain")
	if err != nil {
		return err
	}
	query, err := explainQuery(arg)
	if err != nil {
		return fmt.Errorf(`\explain: %w`, err)
	}
	var result struct {
		Steps []struct{ Stage, Text string }
	}
	ctx, stop := interrupt.NotifyContext(ctx, os.Interrupt)
	defer stop()
	request := adminsock.Request{Method: http.MethodGet, Path: "/qmgrd/explain", Query: query}
	if query.Has("route") {
		request.Method = http.MethodPost
		query.Del("route")
	}
	if err := d.fetch(ctx, request, &result); err != nil {
		return fmt.Errorf(`\explain: %w`, err)
	}
	for _, step := range result.Steps {
		fmt.Fprint(s.out, textwrap.Step(step.Stage, cellText(step.Text), s.width()))
	}
	return nil
}
