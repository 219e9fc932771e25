"""Moves addresses at the stand-ins with the providers' public clients.

Reads one job a line, as JSON. Answers with the holder after the move, or with the client's exception.
"""

import http.client
import ipaddress
import json
import os
import sys
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from typing import Any
from urllib.parse import quote, urlsplit

import botocore.config
import botocore.session
import cloudflare
import digitalocean
import hcloud
import hetzner.robot
import openstack.connection
import osc_sdk_python.call
import osc_sdk_python.credentials
import ovh
import scaleway
from botocore.utils import InstanceMetadataFetcher
from hcloud.actions import ActionTimeoutException, BoundAction
from scaleway.baremetal.v1 import BaremetalV1API
from scaleway.flexibleip.v1alpha1 import FlexibleipV1Alpha1API
from scaleway.instance.v1 import InstanceV1API

from loopback import only_loopback

Holder = str | int | None

# Shared, because it takes a second to load the description of EC2.
AWS_SESSION = botocore.session.Session()


@dataclass
class Job:
    via: str
    ip: str
    options: dict[str, str]
    secret: str | None
    server: str

    @property
    def url(self) -> str:
        return self.options["api_url"]

    def credentials(self) -> dict[str, str]:
        pairs = (line.split("=", 1) for line in (self.secret or "").splitlines() if "=" in line)
        return {key.strip(): value.strip() for key, value in pairs}


def hetzner_cloud(job: Job) -> Holder:
    client = hcloud.Client(token=job.secret, api_endpoint=job.url, poll_interval=0, poll_max_retries=2)
    # It has no public setting for this, and would retry a rate limit for half a minute.
    client._client._retry_max_retries = 0
    target = client.servers.get_by_id(int(job.server))

    def wait(action: BoundAction) -> None:
        with suppress(ActionTimeoutException):
            action.wait_until_finished()

    def floating_ip() -> Any:
        return next(ip for ip in client.floating_ips.get_all() if ip.ip == job.ip)

    def alias_holders() -> list[Any]:
        servers = client.servers.get_all()
        return [server for server in servers if any(job.ip in net.alias_ips for net in server.private_net)]

    if "network" not in job.options:
        wait(floating_ip().assign(target))
        holder = floating_ip().server
        return holder.id if holder else None
    network = client.networks.get_by_id(int(job.options["network"]))
    for old in alias_holders():
        wait(old.change_alias_ips(network, []))
    wait(target.change_alias_ips(network, [job.ip]))
    return next((server.id for server in alias_holders()), None)


def hetzner_robot(job: Job) -> Holder:
    hetzner.robot.ValidatedHTTPSConnection = lambda _: http.client.HTTPConnection(urlsplit(job.url).netloc)
    robot = hetzner.robot.Robot(job.credentials()["user"], job.credentials()["password"])
    robot.failover.set(job.ip, job.server)
    return robot.failover.list()[job.ip].active_server_ip


def ovh_client(job: Job) -> ovh.Client:
    ovh.client.ENDPOINTS[job.credentials()["endpoint"]] = job.url
    return ovh.Client(**job.credentials())


def ovh_dedicated(job: Job) -> Holder:
    client = ovh_client(job)
    path = "/ip/" + quote(job.options.get("block", job.ip), safe="")
    task = client.post(f"{path}/move", to=job.server)
    client.get(f"{path}/task/{task['taskId']}")
    return client.get(path)["routedTo"]["serviceName"]


def ovh_cloud(job: Job) -> Holder:
    client = ovh_client(job)
    path = f"/cloud/project/{job.options['project']}/ip/failover"

    def read() -> dict[str, str]:
        return next(ip for ip in client.get(path) if ip["ip"] == job.ip)

    client.post(f"{path}/{read()['id']}/attach", instanceId=job.server)
    return read()["routedTo"]


def scaleway_ip(job: Job) -> Holder:
    client = scaleway.Client(
        api_url=job.url, access_key="SCW" + "X" * 17, secret_key=job.secret, default_zone=job.options["zone"]
    )
    if job.options.get("kind") != "metal":
        instances = InstanceV1API(client)
        target = instances.get_server(server_id=job.server).server
        ip = next(ip for ip in instances.list_ips_all(per_page=100) if ip.address == job.ip)
        instances.update_ip(ip=ip.id, server=target.id)
        holder = instances.get_ip(ip=job.ip).ip.server
        return holder.id if holder else None
    api = FlexibleipV1Alpha1API(client)

    def read() -> Any:
        return next(ip for ip in api.list_flexible_i_ps_all(page_size=100) if ip.ip_address == f"{job.ip}/32")

    target, ip = BaremetalV1API(client).get_server(server_id=job.server), read()
    if ip.server_id:
        api.detach_flexible_ip(fips_ids=[ip.id])
    api.attach_flexible_ip(fips_ids=[ip.id], server_id=target.id)
    return read().server_id


def aws_client(job: Job, service: str, region: str) -> Any:
    keys = job.credentials()
    if not keys:
        config = {"ec2_metadata_service_endpoint": job.options["metadata_url"]}
        role = InstanceMetadataFetcher(timeout=60, env={}, config=config).retrieve_iam_role_credentials()
        keys = {
            "aws_access_key_id": role["access_key"],
            "aws_secret_access_key": role["secret_key"],
            "aws_session_token": role["token"],
        }
    once = botocore.config.Config(retries={"total_max_attempts": 1})
    return AWS_SESSION.create_client(service, region, endpoint_url=job.url, config=once, **keys)


def aws_secondary(job: Job, ec2: Any) -> Holder:
    ipv6 = ":" in job.ip

    def holder() -> Holder:
        name = "ipv6-addresses.ipv6-address" if ipv6 else "addresses.private-ip-address"
        found = ec2.describe_network_interfaces(Filters=[{"Name": name, "Values": [job.ip]}])
        return next((interface["NetworkInterfaceId"] for interface in found["NetworkInterfaces"]), None)

    if ipv6:
        if old := holder():
            ec2.unassign_ipv6_addresses(NetworkInterfaceId=old, Ipv6Addresses=[job.ip])
        ec2.assign_ipv6_addresses(NetworkInterfaceId=job.server, Ipv6Addresses=[job.ip])
    else:
        ec2.assign_private_ip_addresses(
            NetworkInterfaceId=job.server, PrivateIpAddresses=[job.ip], AllowReassignment=True
        )
    return holder()


def aws_route(job: Job, ec2: Any) -> Holder:
    key = "DestinationIpv6CidrBlock" if ":" in job.ip else "DestinationCidrBlock"
    destination = str(ipaddress.ip_network(job.ip))
    table = job.options["route_tables"].split(",")[0]
    ec2.replace_route(RouteTableId=table, NetworkInterfaceId=job.server, **{key: destination})
    routes = ec2.describe_route_tables(RouteTableIds=[table])["RouteTables"][0]["Routes"]
    return next(route.get("NetworkInterfaceId") for route in routes if route.get(key) == destination)


def aws_elastic(job: Job, ec2: Any) -> Holder:
    allocation = ec2.describe_addresses(PublicIps=[job.ip])["Addresses"][0]["AllocationId"]
    ec2.associate_address(AllocationId=allocation, NetworkInterfaceId=job.server, AllowReassociation=True)
    return ec2.describe_addresses(PublicIps=[job.ip])["Addresses"][0].get("NetworkInterfaceId")


def aws(job: Job) -> Holder:
    ec2 = aws_client(job, "ec2", job.options["region"])
    [target] = ec2.describe_network_interfaces(NetworkInterfaceIds=[job.server])["NetworkInterfaces"]
    assert target["VpcId"] and target["SubnetId"] and not target["SourceDestCheck"]
    kinds = {"elastic": aws_elastic, "secondary": aws_secondary, "route": aws_route}
    return kinds[job.options.get("kind", "elastic")](job, ec2)


def outscale(job: Job) -> Holder:
    # The layer below `Gateway`, which takes seconds to load the description of the API.
    client = osc_sdk_python.call.Call(
        endpoints=osc_sdk_python.credentials.Endpoint(api=job.url),
        region=job.options["region"],
        max_retries=0,
        **job.credentials(),
    )
    [target] = client.api("ReadVms", Filters={"VmIds": [job.server]})["Vms"]
    client.api("LinkPublicIp", PublicIp=job.ip, VmId=target["VmId"], AllowRelink=True)
    return client.api("ReadPublicIps", Filters={"PublicIps": [job.ip]})["PublicIps"][0].get("VmId")


def digital_ocean(job: Job) -> Holder:
    os.environ["DIGITALOCEAN_END_POINT"] = job.url + "/"
    target = digitalocean.Droplet.get_object(job.secret, job.server)
    ip = digitalocean.FloatingIP.get_object(job.secret, job.ip)
    digitalocean.Action.get_object(job.secret, ip.assign(target.id)["action"]["id"])
    holder = ip.load().droplet
    return holder["id"] if holder else None


def openstack_ip(job: Job) -> Holder:
    network = openstack.connection.Connection(
        auth_type="v3applicationcredential",
        auth={"auth_url": job.options["auth_url"], **job.credentials()},
        region_name=job.options["region"],
    ).network
    [port] = network.ports(device_id=network.get_port(job.server).device_id)
    [ip] = network.ips(floating_ip_address=job.ip)
    network.update_ip(ip.id, if_revision=ip.revision_number, port_id=port.id)
    [ip] = network.ips(floating_ip_address=job.ip)
    return ip.port_id


def cloudflare_record(job: Job) -> Holder:
    client = cloudflare.Cloudflare(api_token=job.secret, base_url=job.url, max_retries=0)
    [zone] = client.zones.list(name=job.options["zone"])
    name, records = job.options["record"], client.dns.records

    def read() -> Any:
        return next(iter(records.list(zone_id=zone.id, name={"exact": name}, per_page=1000)), None)

    fields: dict[str, Any] = {"zone_id": zone.id, "type": "A", "name": name, "content": job.server, "ttl": 60}
    if old := read():
        records.edit(old.id, proxied=old.proxied, **fields)
    else:
        records.create(proxied=False, **fields)
    return new.content if (new := read()) else None


def route53(job: Job) -> Holder:
    client = aws_client(job, "route53", "us-east-1")
    zone, name = job.options["zone_id"], job.options["record"] + "."

    def read() -> list[Any]:
        answer = client.list_resource_record_sets(HostedZoneId=zone, StartRecordName=name, MaxItems="20")
        return [found for found in answer["ResourceRecordSets"] if found["Name"] == name]

    new = {"Name": name, "Type": "A", "TTL": 30, "ResourceRecords": [{"Value": job.server}]}
    changes = [{"Action": "DELETE", "ResourceRecordSet": old} for old in read()]
    changes.append({"Action": "CREATE", "ResourceRecordSet": new})
    change = client.change_resource_record_sets(HostedZoneId=zone, ChangeBatch={"Changes": changes})
    client.get_change(Id=change["ChangeInfo"]["Id"])
    return next((found["ResourceRecords"][0]["Value"] for found in read()), None)


CLIENTS: dict[str, Callable[[Job], Holder]] = {
    "hetzner-cloud": hetzner_cloud,
    "hetzner-robot": hetzner_robot,
    "ovh": ovh_dedicated,
    "ovh-cloud": ovh_cloud,
    "scaleway": scaleway_ip,
    "aws": aws,
    "outscale": outscale,
    "digitalocean": digital_ocean,
    "openstack": openstack_ip,
    "cloudflare": cloudflare_record,
    "route53": route53,
}


def main() -> None:
    os.environ["AWS_EC2_METADATA_DISABLED"] = "true"
    sys.addaudithook(only_loopback)
    for line in sys.stdin:
        job = Job(**json.loads(line))
        try:
            holder = CLIENTS[job.via](job)
            answer = {"holder": str(holder) if holder else None}
        except Exception as error:  # Each client has its own; the test compares the text.
            answer = {"error": f"{type(error).__name__}: {error}; cause: {error.__context__!r}"}
        print(json.dumps(answer), flush=True)


if __name__ == "__main__":
    main()
