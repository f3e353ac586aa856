using Pico.Core.Customers;

namespace Pico.Benchmarks.Scale.Roll;

/// <summary>The records and secrets of numbered customers, each with one TCP endpoint.</summary>
internal static class CustomerFiles
{
    /// <summary>A customer's endpoint. It is short, because the worker's token must name all of them.</summary>
    public static string EndpointId(int number) => $"c{number}-db";

    /// <summary>The file with a customer's secret.</summary>
    public static string SecretPath(string folder, int number) => Path.Combine(folder, $"c{number}.secret");

    /// <summary>Writes the secrets and the servers' file of records, and returns that file's path.</summary>
    public static string Write(string folder, int count, string client = "")
    {
        var path = Path.Combine(folder, "customers.yaml");
        using var records = new StreamWriter(path);
        for (var number = 0; number < count; number++)
        {
            var secret = CustomerSecret.Create();
            File.WriteAllText(SecretPath(folder, number), secret);
            records.WriteLine($"""
                ---
                apiVersion: pico.dev/v1alpha1
                kind: PicoCustomer
                metadata:
                  name: c{number}
                spec:
                  clients: [{client}]
                  credentials:
                    - sha256: {CustomerSecret.Hash(secret)}
                  endpoints:
                    - name: db
                      protocol: TCP
                """);
        }

        return path;
    }
}
