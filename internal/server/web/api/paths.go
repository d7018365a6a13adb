// Package api is the administration interface of a queue manager: the paths that commands use, the types of their replies, and a
// client with one method for each. The server in package web shares the paths and types. The only state is a client's connections.
// The commands of qmgrd and package qmdir call it.
package api

// The paths. access.Routes says who may use each.
const (
	BackupPath        = "/qmgrd/backup"
	BranchesPath      = "/qmgrd/branches"
	ChangesPath       = "/qmgrd/changes"
	ChannelsPath      = "/qmgrd/channels"
	CommandServerPath = "/qmgrd/cmdserv"
	DeadLettersPath   = "/qmgrd/deadletters"
	ApplyPath         = "/qmgrd/apply"
	UndoPath          = "/qmgrd/undo"
	DeployPath        = "/qmgrd/deploy"
	DiffPath          = "/qmgrd/diff"
	DriftPath         = "/qmgrd/drift"
	ExplainPath       = "/qmgrd/explain"
	ExportPath        = "/qmgrd/export"
	GetPath           = "/qmgrd/get"
	HealthPath        = "/healthz"
	ListenersPath     = "/qmgrd/listeners"
	LogEntriesPath    = "/qmgrd/log/entries"
	MessagesPath      = "/qmgrd/messages"
	NetworkPath       = "/qmgrd/network"
	PublishPath       = "/qmgrd/publish"
	PutPath           = "/qmgrd/put"
	ReadyPath         = "/readyz"
	RecoveryPath      = "/qmgrd/recovery"
	RequestPath       = "/qmgrd/request"
	RoutePath         = "/qmgrd/route"
	SecurityPath      = "/qmgrd/security"
	SelectPath        = "/qmgrd/select"
	StatusPath        = "/qmgrd/status"
	StopPath          = "/qmgrd/stop"
	SubscribePath     = "/qmgrd/subscribe"
	SupportPath       = "/qmgrd/support"
	TopPath           = "/qmgrd/top"
	TracePath         = "/qmgrd/trace"
	TransactionsPath  = "/qmgrd/transactions"
	UndeliverablePath = "/qmgrd/undeliverable"
	UsersPath         = "/qmgrd/users"
)
