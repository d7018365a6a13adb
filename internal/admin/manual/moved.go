package manual

import "strings"

// moved gives the present place of pages and sections that a release had. Their names live on in bookmarks, messages and the findings of
// older queue managers. A page that has only moved to the reference needs no entry, because find looks there.
var moved = map[string]string{
	"backup#after-a-restore":                                   "restore#after-a-restore",
	"backup#the-publishsubscribe-hold":                         "restore#the-publishsubscribe-hold",
	"backup#snapshots-and-copied-directories":                  "restore#put-the-data-back",
	"guarantees#if-you-restore-a-queue-manager":                "restore#what-can-be-lost",
	"guarantees#if-you-re-create-a-queue-manager":              "restore#what-can-be-lost",
	"guarantees#while-it-recovers-its-neighbors-subscriptions": "restore#the-publishsubscribe-hold",
	"hierarchies#replace-a-queue-manager":                      "restore",
	"hierarchies#when-a-queue-is-unavailable":                  "system-queues#when-a-queue-is-unavailable",
	"persistence":                         "guarantees#what-survives-a-stop",
	"persistence#along-a-route":           "nonpersistent#along-a-route",
	"persistence#temporary-queues-in-jms": "clients#temporary-queues",
	"services":                            "startup#services",
	"topics#check-for-growth":             "topic-tree",

	"upgrade#mixed-versions":                            "reference/older-releases#mixed-versions",
	"upgrade#with-any-older-release":                    "reference/older-releases#with-any-older-release",
	"upgrade#with-070-or-earlier":                       "reference/older-releases#with-070-or-earlier",
	"upgrade#with-060-or-earlier":                       "reference/older-releases#with-060-or-earlier",
	"upgrade#with-050-or-earlier":                       "reference/older-releases#with-050-or-earlier",
	"upgrade#with-040-or-earlier":                       "reference/older-releases#with-040-or-earlier",
	"upgrade#with-030-or-020":                           "reference/older-releases#with-030-or-020",
	"upgrade#data-from-060-or-earlier":                  "reference/older-releases#data-from-060-or-earlier",
	"upgrade#scripts-for-050":                           "reference/older-releases#scripts-for-050",
	"upgrade#the-records-of-the-creators-group":         "reference/older-releases#the-records-of-the-creators-group",
	"upgrade#results-that-differ-from-070":              "reference/older-releases#results-that-differ-from-070",
	"upgrade#access-and-secrets":                        "reference/older-releases#access-and-secrets",
	"upgrade#losses-that-are-now-prevented-or-reported": "reference/older-releases#losses-that-are-now-prevented-or-reported",
	"upgrade#other-results":                             "reference/older-releases#other-results",
}

// locate splits PAGE#ANCHOR, and follows a move. The name may be in any case, or be a path such as docs/channels.md.
func locate(name string) (page, anchor string) {
	page, anchor, _ = strings.Cut(strings.ToLower(name), "#")
	page = strings.TrimSuffix(strings.TrimPrefix(page, "docs/"), ".md")
	if place, hasMoved := moved[strings.TrimSuffix(page+"#"+anchor, "#")]; hasMoved {
		page, anchor, _ = strings.Cut(place, "#")
	}
	return page, anchor
}
