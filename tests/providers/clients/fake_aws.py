"""Runs moto, a fake AWS by other authors, with an account in it. It checks signatures and rights.

Prints the account as one line of JSON, and ends with its input.
"""

import json
import sys
from typing import Any

import botocore.session
import moto.settings
from moto.iam.access_control import IAMRequest
from moto.server import ThreadedMotoServer

from loopback import only_loopback

REGION = "eu-west-3"
ROUTED = "192.0.2.5"

# As on the page about providers.
READS = [
    "ec2:DescribeNetworkInterfaces",
    "ec2:DescribeAddresses",
    "ec2:DescribeRouteTables",
    "route53:ListResourceRecordSets",
    "route53:GetChange",
]
CHANGES = ["ec2:AssociateAddress", "ec2:ReplaceRoute", "route53:ChangeResourceRecordSets"]


def sign_only_the_body() -> None:
    """moto takes the parameters of a GET for its body, and so refuses even botocore's signature."""
    create = IAMRequest._create_aws_request

    def without_parameters(request: IAMRequest) -> Any:
        if request._method == "GET":
            request._data = {}
        return create(request)

    IAMRequest._create_aws_request = without_parameters


def credentials(iam: Any, name: str, actions: list[str]) -> str:
    policy = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": actions, "Resource": "*"}]}
    iam.create_user(UserName=name)
    iam.put_user_policy(UserName=name, PolicyName=name, PolicyDocument=json.dumps(policy))
    key = iam.create_access_key(UserName=name)["AccessKey"]
    return f"aws_access_key_id={key['AccessKeyId']}\naws_secret_access_key={key['SecretAccessKey']}"


def network(ec2: Any) -> dict[str, Any]:
    vpc = ec2.create_vpc(CidrBlock="10.0.0.0/16")["Vpc"]["VpcId"]
    subnet = ec2.create_subnet(VpcId=vpc, CidrBlock="10.0.1.0/24")["Subnet"]["SubnetId"]
    interfaces = [ec2.create_network_interface(SubnetId=subnet)["NetworkInterface"] for _ in range(2)]
    servers = [interface["NetworkInterfaceId"] for interface in interfaces]
    table = ec2.create_route_table(VpcId=vpc)["RouteTable"]["RouteTableId"]
    ec2.create_route(RouteTableId=table, DestinationCidrBlock=f"{ROUTED}/32", NetworkInterfaceId=servers[0])
    elastic = ec2.allocate_address(Domain="vpc")["PublicIp"]
    return {"servers": servers, "table": table, "routed": ROUTED, "elastic": elastic}


def zone(route53: Any) -> str:
    made = route53.create_hosted_zone(Name="example.org", CallerReference="sfha")["HostedZone"]["Id"]
    sets = [
        {"Name": "www.example.org.", "Type": kind, "TTL": 300, "ResourceRecords": [{"Value": it} for it in values]}
        for kind, values in [("A", ["192.0.2.8", "192.0.2.9"]), ("AAAA", ["2001:db8::9"]), ("TXT", ['"text"'])]
    ]
    changes = [{"Action": "CREATE", "ResourceRecordSet": it} for it in sets]
    route53.change_resource_record_sets(HostedZoneId=made, ChangeBatch={"Changes": changes})
    return str(made).removeprefix("/hostedzone/")


def main() -> None:
    sys.addaudithook(only_loopback)
    sign_only_the_body()
    server = ThreadedMotoServer("127.0.0.1", port=0, verbose=False)
    server.start()
    url = f"http://127.0.0.1:{server.get_host_and_port()[1]}"
    session = botocore.session.Session()
    session.set_credentials("setup", "setup")
    ec2, route53, iam = (session.create_client(it, REGION, endpoint_url=url) for it in ("ec2", "route53", "iam"))
    users = {"writer": credentials(iam, "writer", READS + CHANGES), "reader": credentials(iam, "reader", READS)}
    account = {"url": url, "region": REGION, "zone": zone(route53), **network(ec2), **users}
    moto.settings.INITIAL_NO_AUTH_ACTION_COUNT = 0
    print(json.dumps(account), flush=True)
    sys.stdin.read()


if __name__ == "__main__":
    main()
