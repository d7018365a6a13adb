PATH=$BUILT:$system_path
#> --connect
refused
