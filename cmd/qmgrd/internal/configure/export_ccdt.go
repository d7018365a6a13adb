package configure

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/qmgrd/qmgrd/cmd/internal/clientenv"
	"github.com/qmgrd/qmgrd/cmd/qmgrd/internal/cli"
	"github.com/qmgrd/qmgrd/internal/mqsc"
	"github.com/qmgrd/qmgrd/internal/server/web/api"
	"github.com/qmgrd/qmgrd/mq"
)

// ccdtPlaces maps the attributes of a CLNTCONN channel to a section and a key of its entry in a JSON table.
var ccdtPlaces = map[string][2]string{
	"descr": {"general", "description"}, "maxmsgl": {"general", "maximumMessageLength"}, "qmname": {"clientConnection", "queueManager"},
	"affinity": {"connectionManagement", "affinity"}, "clntwght": {"connectionManagement", "clientWeight"},
	"defrecon": {"connectionManagement", "defaultReconnect"}, "hbint": {"connectionManagement", "heartbeatInterval"},
	"sharecnv": {"connectionManagement", "sharingConversations"}, "sslciph": {"transmissionSecurity", "cipherSpecification"},
	"sslpeer": {"transmissionSecurity", "certificatePeerName"}, "certlabl": {"transmissionSecurity", "certificateLabel"},
}

// ccdtOmitted maps the attributes that are not exported to their default, where it is not blank.
var ccdtOmitted = map[string]string{"comphdr": "NONE", "compmsg": "NONE", "kaint": "AUTO", "locladdr": "", "password": "", "userid": "",
	"scyexit": "", "scydata": "", "sendexit": "", "senddata": "", "rcvexit": "", "rcvdata": ""}

// exportCCDT writes the CLNTCONN channels as a JSON channel definition table. It holds no secrets, so the file is readable by clients.
func exportCCDT(e *cli.Env, dir, qm, file string) error {
	cl, err := cli.Reach(dir, qm)
	if err != nil {
		return err
	}
	rows, err := api.Display[map[string]any](e.Ctx, cl, mqsc.JSONCommand{Qualifier: "channel", Name: "*",
		Parameters: map[string]any{"chltype": "clntconn"}, ResponseParameters: []string{"all"}})
	if err != nil {
		return err
	}
	entries := []map[string]any{}
	for _, channel := range rows {
		if channel["channel"] == "SYSTEM.DEF.CLNTCONN" && attributeText(channel["conname"]) == "" {
			continue
		}
		entry, err := ccdtEntry(e, channel)
		if err != nil {
			return cli.WithCode(cli.ExitRefused, fmt.Errorf("channel %s: %w", channel["channel"], err))
		}
		entries = append(entries, entry)
	}
	table, err := json.MarshalIndent(map[string]any{"channel": entries}, "", "  ")
	if err != nil {
		return err
	}
	if _, err := mq.ParseCCDT(table); err != nil {
		return cli.WithCode(cli.ExitRefused, err)
	}
	if table = append(table, '\n'); file != "" {
		return replaceExport(file, bytes.NewReader(table), 0o644)
	}
	_, err = e.MessageOutput(true).Write(table)
	return err
}

// attributeText is a value of a JSON reply as text; the items of a list are separated by blanks.
func attributeText(value any) string {
	if list, ok := value.([]any); ok {
		value = fmt.Sprintln(list...)
	}
	return strings.TrimSpace(fmt.Sprint(cmp.Or(value, any(""))))
}

func ccdtEntry(e *cli.Env, channel map[string]any) (map[string]any, error) {
	addrs, err := clientenv.Addresses(attributeText(channel["conname"]))
	if err != nil {
		return nil, fmt.Errorf("CONNAME: %w", err)
	}
	var connections []map[string]any
	for _, addr := range addrs {
		host, text, _ := net.SplitHostPort(addr) // Addresses joined them
		port, err := strconv.Atoi(text)
		if err != nil || port == 0 {
			return nil, fmt.Errorf("CONNAME: %q is not a port", text)
		}
		connections = append(connections, map[string]any{"host": host, "port": port})
	}
	entry := map[string]any{"name": channel["channel"], "type": "clientConnection", "clientConnection": map[string]any{"connection": connections}}
	for keyword, place := range ccdtPlaces {
		value, text := channel[keyword], attributeText(channel[keyword])
		if text == "" {
			continue
		}
		if keyword == "affinity" || keyword == "defrecon" {
			value = strings.Replace(strings.ToLower(text), "qmgr", "queueManager", 1)
		}
		if entry[place[0]] == nil {
			entry[place[0]] = map[string]any{}
		}
		entry[place[0]].(map[string]any)[place[1]] = value
	}
	for _, keyword := range slices.Sorted(maps.Keys(ccdtOmitted)) {
		if text := attributeText(channel[keyword]); text != "" && text != ccdtOmitted[keyword] {
			fmt.Fprintf(e.Stderr, "warning: %s of channel %s is not exported\n", strings.ToUpper(keyword), channel["channel"])
		}
	}
	return entry, nil
}
