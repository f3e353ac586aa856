using System.Text.Json.Nodes;
using Pico.Options.Customers;

namespace Pico.Cli.Invitations;

/// <summary>An invitation as Kubernetes manifests: a Secret with the configuration, and two agents that restricted Pod Security admits.</summary>
internal static class KubernetesInvitation
{
    /// <summary>The whole file.</summary>
    public static string Write(Invitation invitation)
    {
        var (name, hasOwnSecret) = (invitation.Name, invitation.Secret is null);
        var configuration = invitation.Configuration();
        // Running agents read this file again, so a narrower list holds once it is applied.
        configuration.Remove("endpoints", out var endpoints);
        configuration["endpoints-file"] = "/etc/pico/endpoints.yaml";
        configuration["bind-addr"] = ":8004";
        if (hasOwnSecret)
            configuration["token-file"] = "/etc/pico/token";
        var text = Invitation.Yaml(configuration);

        string[] makeSecret =
        [
            $"Secret:   {Invitation.MakeSecretCommand("token")}",
            $"          kubectl create secret generic {name}-token --from-file=token && rm token",
        ];
        string[] steps =
        [
            .. hasOwnSecret ? makeSecret : [],
            $"Install:  kubectl apply -f {invitation.FileName}",
            $"Check:    kubectl exec deployment/{name} -- pico-agent check",
            $"Status:   kubectl exec deployment/{name} -- pico-agent status",
            $"Remove:   kubectl delete -f {invitation.FileName}{(hasOwnSecret ? $" && kubectl delete secret {name}-token" : "")}",
        ];
        var sources = $"{{secret: {{name: {name}}}}}" + (hasOwnSecret ? $", {{secret: {{name: {name}-token}}}}" : "");
        return invitation.Introduce(steps) + $$$"""
            apiVersion: v1
            kind: Secret
            metadata:
              name: {{{name}}}
            stringData:
              endpoints.yaml: |
                {{{Indent(Invitation.Yaml(new JsonObject { ["endpoints"] = endpoints }))}}}
              agent.yaml: |
                {{{Indent(text)}}}
            ---
            apiVersion: apps/v1
            kind: Deployment
            metadata:
              name: {{{name}}}
            spec:
              replicas: 2
              selector:
                matchLabels: {app.kubernetes.io/name: {{{name}}}}
              template:
                metadata:
                  labels: {app.kubernetes.io/name: {{{name}}}}
                  # Agents read agent.yaml only at the start. After you edit it, change this too, so that they restart.
                  annotations: {checksum/config: "{{{CustomerSecret.Hash(text)[..16]}}}"}
                spec:
                  automountServiceAccountToken: false
                  enableServiceLinks: false
                  terminationGracePeriodSeconds: 70
                  securityContext:
                    runAsNonRoot: true
                    seccompProfile: {type: RuntimeDefault}
                  containers:
                    - name: agent
                      image: "{{{invitation.Image}}}"
                      env:
                        - {name: PICO_CONFIG, value: /etc/pico/agent.yaml}
                      readinessProbe:
                        httpGet: {path: /ready, port: 8004}
                        periodSeconds: 2
                      livenessProbe:
                        httpGet: {path: /health, port: 8004}
                      resources:
                        requests: {cpu: 10m, memory: 32Mi}
                      securityContext:
                        allowPrivilegeEscalation: false
                        readOnlyRootFilesystem: true
                        capabilities: {drop: [ALL]}
                      volumeMounts:
                        - {name: config, mountPath: /etc/pico, readOnly: true}
                  volumes:
                    - name: config
                      projected:
                        sources: [{{{sources}}}]

            """;
    }

    /// <summary>Indents all lines but the first, as those of a file in the Secret.</summary>
    public static string Indent(string yaml) => yaml.TrimEnd().Replace("\n", "\n    ", StringComparison.Ordinal);
}
