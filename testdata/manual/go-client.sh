GOPROXY=file://$(go env GOMODCACHE)/cache/download,$(go env GOPROXY) # the cache first
export GOPROXY GOSUMDB=off GOFLAGS="${GOFLAGS:-} -buildvcs=false"
mkdir shop
cd shop
cp "$REPOSITORY"/examples/go/send/*.go .
{ echo 'module shop'; grep -E '^(go|toolchain) ' "$REPOSITORY/go.mod"; } >go.mod
#> go get
go list -deps . >/dev/null
