using System.Net;
using System.Text.Json;
using Pico.Configuration.Loading;
using Pico.Core.Customers;
using Pico.Model.Catalog;
using Pico.Model.Customers;

namespace Pico.Tests.Fixtures.Auth;

/// <summary>Records that a test writes, for any number of servers.</summary>
internal sealed class TestCustomers(bool isListed = true) : ICustomerSource
{
    private readonly Dictionary<string, Customer> _records = [];
    private Action<IReadOnlyCollection<Customer>>? _apply;
    private bool _isListed = isListed;

    /// <summary>The status and the detail with which the upstream port answers <paramref name="token"/>.</summary>
    public static async Task<string> RefusalAsync(IPEndPoint upstream, string? token, string path = "/pico/v1/tunnel")
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        using var request = new HttpRequestMessage(HttpMethod.Get, $"http://{upstream}{path}");
        if (token is not null)
            request.Headers.Authorization = new("Bearer", token);
        using var response = await http.SendAsync(request, TestContext.Current.CancellationToken);
        var problem = JsonElement.Parse(await response.Content.ReadAsStringAsync(TestContext.Current.CancellationToken));
        return $"{(int)response.StatusCode} {problem.GetProperty("detail")}";
    }

    /// <summary>Sets a record with one credential, and gives its secret.</summary>
    public string Add(string name, string endpoints)
    {
        var secret = CustomerSecret.Create();
        Set(name, $"credentials: [{{sha256: {CustomerSecret.Hash(secret)}}}]\nendpoints: [{endpoints}]");
        return secret;
    }

    public void Set(string name, string spec)
    {
        _records[name] = CustomerRules.Read(name, YamlDocuments.Read(spec)[0].Value);
        Assert.Empty(_records[name].Problems);
        Publish();
    }

    /// <summary>Changes a record, or deletes it if <paramref name="change"/> gives null.</summary>
    public void Change(string name, Func<Customer, Customer?> change)
    {
        if (change(_records[name]) is { } changed)
            _records[name] = changed;
        else
            _records.Remove(name);
        Publish();
    }

    public Task RunAsync(Action<IReadOnlyCollection<Customer>> apply, CancellationToken stop)
    {
        _apply += apply;
        if (_isListed)
            apply([.. _records.Values]);
        return Task.CompletedTask;
    }

    private void Publish()
    {
        _isListed = true;
        _apply?.Invoke([.. _records.Values]);
    }
}
