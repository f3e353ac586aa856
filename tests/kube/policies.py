#!/usr/bin/python3
"""Enforces a test cluster's NetworkPolicies with iptables. It is a stand-in for a network plugin, and tests/kube/up starts it.

Usage: policies.py API-URL PKI-FOLDER NODE=NETWORK-NAMESPACE...

As Kubernetes specifies, policies add up, a connection needs its source's egress and its destination's ingress,
replies pass, and a node reaches its own pods. Where plugins differ, Services are resolved first, open connections go on,
an ipBlock also matches pods, and denied packets are dropped. The cluster has one IP family, which is that of API-URL.
"""
import http.client
import ipaddress
import json
import queue
import ssl
import subprocess
import sys
import threading
import time
import urllib.parse
import urllib.request

PATHS = {"pods": "/api/v1/pods", "namespaces": "/api/v1/namespaces", "policies": "/apis/networking.k8s.io/v1/networkpolicies"}
EVERYONE = [{"ipBlock": {"cidr": "0.0.0.0/0"}}, {"ipBlock": {"cidr": "::/0"}}]

# In the table mangle, because kube-proxy puts its own rules first in the table filter, and they accept packets.
# A packet for the node itself passes INPUT. One from the node passes neither chain.
HOOKS = """*mangle
:Egress -
:Ingress -
:Policies -
-A Policies -m conntrack --ctstate ESTABLISHED,RELATED -j RETURN
-A Policies -j Egress
-A Policies -j Ingress
-A FORWARD -j Policies
-A INPUT -j Policies
COMMIT
"""
# IPv6 finds its neighbours by ICMP, which passes these chains. IPv4's ARP does not.
NEIGHBOURS = """*mangle
-I Policies -p ipv6-icmp --icmpv6-type neighbour-solicitation -j RETURN
-I Policies -p ipv6-icmp --icmpv6-type neighbour-advertisement -j RETURN
COMMIT
"""


def matches(selector, item):
    """Whether a label selector selects the object."""
    labels = item["metadata"].get("labels", {})

    def holds(expression):
        key, operator = expression["key"], expression["operator"]
        if operator in ("In", "NotIn"):
            return (labels.get(key) in expression["values"]) == (operator == "In")
        return (key in labels) == (operator == "Exists")

    return selector.get("matchLabels", {}).items() <= labels.items() and all(map(holds, selector.get("matchExpressions", [])))


def namespace_of(item):
    return item["metadata"]["namespace"]


def address_of(pod):
    return pod["status"].get("podIP")


def ports_named(pod, name, protocol):
    """The numbers that a port's name has in this pod, including its native sidecars."""
    sidecars = [container for container in pod["spec"].get("initContainers", []) if container.get("restartPolicy") == "Always"]
    ports = [port for container in pod["spec"]["containers"] + sidecars for port in container.get("ports", [])]
    return [port["containerPort"] for port in ports if port.get("name") == name and port["protocol"].lower() == protocol]


def networks_of_block(block):
    """An ipBlock without its exceptions."""
    networks = [ipaddress.ip_network(block["cidr"], strict=False)]
    for text in block.get("except", []):
        hole = ipaddress.ip_network(text, strict=False)
        touched = [network for network in networks if network.overlaps(hole)]
        networks = [network for network in networks if network not in touched]
        networks += [part for network in touched if hole.subnet_of(network) for part in network.address_exclude(hole)]
    return networks


class Cluster:
    """The objects of one moment, and the rules that follow from them."""

    def __init__(self, family, pods, namespaces, policies):
        self.family = family
        self.pods = [pod for pod in pods if not pod["spec"].get("hostNetwork") and pod["status"]["phase"] in ("Pending", "Running")]
        self.peers = [pod for pod in self.pods if address_of(pod)]
        self.namespaces = namespaces
        self.policies = policies

    def rules_for(self, node):
        """The input of iptables-restore, which replaces both chains at once."""
        local = [pod for pod in self.pods if pod["spec"].get("nodeName") == node]
        known = sorted(filter(address_of, local), key=address_of)
        lines = ["*mangle", ":Egress -", ":Ingress -"]
        for direction, flag, interface in (("Egress", "-s", "-i"), ("Ingress", "-d", "-o")):
            for pod in known:
                lines += self.isolate(pod, direction, flag)
            # A pod runs before its address is known here. It must have no connections meanwhile, because those would go on.
            if any(self.isolating(pod, direction) for pod in local if not address_of(pod)):
                lines += [f"-A {direction} {flag} {address_of(pod)} -j RETURN" for pod in known]
                lines.append(f"-A {direction} {interface} cni0 -j DROP")
        return "\n".join([*lines, "COMMIT", ""])

    def isolating(self, pod, direction):
        """The policies that restrict the pod in this direction."""
        nearby = (policy for policy in self.policies if namespace_of(policy) == namespace_of(pod))
        return [policy for policy in nearby if direction in policy["spec"]["policyTypes"] and matches(policy["spec"]["podSelector"], pod)]

    def isolate(self, pod, direction, flag):
        policies = self.isolating(pod, direction)
        if not policies:
            return []
        start = f"-A {direction} {flag} {address_of(pod)}"
        allowed = {match for policy in policies for match in self.allowed_by(policy, pod, direction)}
        denial = f"{start} -m comment --comment {namespace_of(pod)}/{pod['metadata']['name'][:180]} -j DROP"
        return [*(f"{start} {match} -j RETURN" for match in sorted(allowed)), denial]

    def allowed_by(self, policy, pod, direction):
        """The iptables matches of what one policy allows to or from the pod."""
        is_ingress = direction == "Ingress"
        for rule in policy["spec"].get(direction.lower(), []):
            peers = rule.get("from" if is_ingress else "to") or EVERYONE
            for network in (network for peer in peers for network in self.networks_of(peer, policy)):
                for port in rule.get("ports") or [None]:
                    yield from self.matches_of(network, port, pod, is_ingress)

    def matches_of(self, network, port, pod, is_ingress):
        peer = f"{'-s' if is_ingress else '-d'} {network}"
        if port is None:
            return [peer]
        protocol, number = port["protocol"].lower(), port.get("port")
        if number is None:
            return [f"{peer} -p {protocol}"]
        if isinstance(number, int):
            return [f"{peer} -p {protocol} --dport {number}:{port.get('endPort', number)}"]
        if is_ingress:
            return [f"{peer} -p {protocol} --dport {found}" for found in ports_named(pod, number, protocol)]
        targets = [target for target in self.peers if ipaddress.ip_address(address_of(target)) in network]
        return [f"-d {address_of(target)} -p {protocol} --dport {found}" for target in targets for found in ports_named(target, number, protocol)]

    def networks_of(self, peer, policy):
        """The addresses of one item of `from` or `to`."""
        if "ipBlock" in peer:
            return [network for network in networks_of_block(peer["ipBlock"]) if network.version == self.family]
        names = {namespace_of(policy)}
        if "namespaceSelector" in peer:
            names = {namespace["metadata"]["name"] for namespace in self.namespaces if matches(peer["namespaceSelector"], namespace)}
        pods = (pod for pod in self.peers if namespace_of(pod) in names and matches(peer.get("podSelector", {}), pod))
        return [ipaddress.ip_network(address_of(pod)) for pod in pods]


def watch(opener, url, kind, changes):
    """Puts the kind with all its objects into the queue: at first, and after each change."""
    while True:
        try:
            with opener.open(url, timeout=30) as response:
                listed = json.load(response)
            objects = {item["metadata"]["uid"]: item for item in listed["items"]}
            changes.put((kind, list(objects.values())))
            # The API server ends the watch before the socket's time-out.
            with opener.open(f"{url}?watch=1&timeoutSeconds=600&resourceVersion={listed['metadata']['resourceVersion']}", timeout=660) as events:
                for event in map(json.loads, events):
                    item = event["object"]
                    if event["type"] == "ERROR":
                        break
                    if event["type"] == "DELETED":
                        objects.pop(item["metadata"]["uid"], None)
                    else:
                        objects[item["metadata"]["uid"]] = item
                    changes.put((kind, list(objects.values())))
        except (OSError, ValueError, http.client.HTTPException) as error:
            print(f"Cannot watch the {kind}; will try again: {error}", flush=True)
            time.sleep(1)


def restore(family, namespace, rules):
    program = "ip6tables-restore" if family == 6 else "iptables-restore"
    subprocess.run(["nsenter", f"--net={namespace}", program, "--wait", "--noflush"], input=rules, text=True, check=True)


def main(api, pki, *arguments):
    nodes = dict(argument.split("=", 1) for argument in arguments)
    family = ipaddress.ip_address(urllib.parse.urlsplit(api).hostname).version
    tls = ssl.create_default_context(cafile=f"{pki}/ca.crt")
    tls.load_cert_chain(f"{pki}/client.crt", f"{pki}/client.key")
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=tls))
    changes = queue.SimpleQueue()
    for kind, path in PATHS.items():
        threading.Thread(target=watch, args=(opener, api + path, kind, changes), daemon=True).start()
    for namespace in nodes.values():
        restore(family, namespace, HOOKS + NEIGHBOURS if family == 6 else HOOKS)

    objects, written = {}, {}
    while True:
        # All changes that have arrived meanwhile cost one pass.
        objects.update([changes.get()] + [changes.get() for _ in range(changes.qsize())])
        if len(objects) < len(PATHS):
            continue
        cluster = Cluster(family, **objects)
        for node, namespace in nodes.items():
            rules = cluster.rules_for(node)
            if rules != written.get(node):
                restore(family, namespace, rules)
                written[node] = rules
                print(time.strftime("%T"), f"Wrote {rules.count('-A ')} rules for {node}.", flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
