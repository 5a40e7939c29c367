"""Two sites from `pgherd init` and `pgherd join`, on machines with a real systemd."""
from herdtest import booted, joined
from herdtest.waiting import wait_for


def wait_well(*sites):
    for site in sites:
        wait_for("a site that is well", lambda site=site: "follows it" in site.run("pgherd ctl status"), 120, every=0.5)


def query(site, statement):
    return site.run(f"pgherd ctl psql -Atq -d shop -c '{statement}'")


def test_a_site_loses_its_power_returns_and_is_then_lost_for_good():
    with joined.cluster(1) as paris:
        lyon = joined.Cluster(paris.site)
        first, second = lyon.boot(*booted.NAMES[1:3])
        first.write("lyon.link", paris.run("pgherd ctl site add lyon --from paris --output -"))
        lyon.init(first, site={"link_file": "lyon.link"})
        lyon.join(second)
        wait_well(paris, lyon)
        query(paris, "create table t as select 1 as n")
        lyon.run("pgherd ctl site switchover --force")
        wait_well(paris, lyon)
        first.run(f"psql '{paris.dsn(machines=[second])}' -c 'select 1'")

        for machine in lyon.machines:
            machine.cut_power()
        paris.run("pgherd ctl site failover --accept-loss")
        query(paris, "insert into t values (2)")
        booted.on_each(lyon.machines, booted.Machine.power_on)
        wait_well(paris, lyon)
        assert query(lyon, "select sum(n), pg_is_in_recovery() from t") == "3|t"

        paris.machines[0].cut_power()
        lyon.run("pgherd ctl site failover --accept-loss")
        lyon.run("pgherd ctl site remove --force")
        query(lyon, "insert into t values (3)")
        lyon.wait_healthy()
