export GOPROXY=off GOSUMDB=off GOFLAGS="${GOFLAGS:-} -buildvcs=false"
mkdir shop
cd shop
cp "$REPOSITORY"/examples/go/send/*.go .
{ echo 'module shop'; grep -E '^(go|toolchain) ' "$REPOSITORY/go.mod"; } >go.mod
#> go get
go list -deps . >/dev/null
