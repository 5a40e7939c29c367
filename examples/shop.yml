# A shop's cluster. Start it from the root of a checkout:   ./dev up examples/shop.yml
# Change this file and bring the change in while it runs:   ./dev pgherd ctl apply examples/shop.yml
# All keys: docs/reference/cluster-spec.md
name: shop
members: 3

databases:
  shop:
    owner: shop
    extensions: [pg_trgm]

users:
  shop:                   # the application; `up` makes the password
    connections: 80
  reporting:
    reads: [shop]

parameters:
  work_mem: 16MB
  log_min_duration_statement: 500ms
