// Package devaccess admits the clients of tests, which often have no password. Anonymous does so for --dev, and Temporary
// for --temporary. Both are an access.Exception.
package devaccess

// The names of the developer configuration.
const (
	AppUser    = "app"
	AppGroup   = "mqclient"
	AdminUser  = "admin"
	AppChannel = "DEV.APP.SVRCONN"
	// AppRule is the DESCR of the CHLAUTH record that --dev sets for AppChannel.
	AppRule = "Allow applications"
)
