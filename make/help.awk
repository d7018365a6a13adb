# Groups the lines of `make help` by the name of the target.
{
  group = 3
  if ($1 ~ /^(build|libmqm|install|cross|dist|verify-dist|clean|help|help-all)$/) group = 1
  if ($1 ~ /^demo/) group = 2
  if ($1 ~ /^(crash|soak|fuzz|release-check)/) group = 4
  if ($1 ~ /^bench/) group = 5
  lines[group] = lines[group] sprintf("  %-20s %s\n", $1, $2)
}
END {
  n = split("Build and install,Demos,Tests and checks,Long tests,Benchmarks", titles, ",")
  for (i = 1; i <= n; i++) printf "%s%s\n%s", (i > 1 ? "\n" : ""), titles[i], lines[i]
}
