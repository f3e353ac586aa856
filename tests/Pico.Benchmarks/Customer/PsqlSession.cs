using System.Diagnostics;
using System.Globalization;
using Pico.TestSupport.Lines;

namespace Pico.Benchmarks.Customer;

/// <summary>A psql that keeps its connection between commands, as a pool does. It exits at the first error, so it hides no cut.</summary>
internal sealed class PsqlSession : IDisposable
{
    private const string EndOfAnswer = "end-of-answer";
    private const string TimePrefix = "Time: ";

    private readonly Process _process;
    private readonly Task<string> _errors;
    private int _queries;

    /// <summary>Starts psql in <paramref name="space"/>, with the connection string <paramref name="address"/>.</summary>
    public PsqlSession(NetworkSpace space, string address)
    {
        string[] command = [.. space.Launcher, PostgresService.Program("psql").Require(), "-XAtqw", "--set=ON_ERROR_STOP=1", @"--command=\timing on", "--file=-", address];
        _process = Process.Start(new ProcessStartInfo(command[0], command[1..])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            Environment = { ["LC_ALL"] = "C" },
        })!;
        _errors = _process.StandardError.ReadToEndAsync();
    }

    /// <summary>Runs a small query whose answer differs from the last one, and gives its milliseconds.</summary>
    public Task<double> QueryAsync(CancellationToken cancellationToken)
    {
        var number = ++_queries;
        return RunAsync($"select {number};", [$"{number}"], cancellationToken);
    }

    /// <summary>Runs a command, and throws unless it prints <paramref name="expected"/>. Gives the milliseconds that psql has measured.</summary>
    public async Task<double> RunAsync(string command, IEnumerable<string> expected, CancellationToken cancellationToken)
    {
        try
        {
            await _process.StandardInput.WriteAsync($"{command}\n\\echo {EndOfAnswer}\n".AsMemory(), cancellationToken);
        }
        catch (IOException)
        {
            // psql has exited. The next read reports why.
        }

        var (lines, milliseconds) = (new List<string>(), double.NaN);
        while (await _process.StandardOutput.ReadLineAsync(cancellationToken) is { } line)
        {
            if (line == EndOfAnswer)
                return lines.SequenceEqual(expected) ? milliseconds : throw new BenchmarkException($"The answer to `{command}` is wrong.");
            if (line.StartsWith(TimePrefix, StringComparison.Ordinal))
                milliseconds = double.Parse(line.Split(' ')[1], CultureInfo.InvariantCulture);
            else
                lines.Add(line);
        }

        throw new BenchmarkException($"psql ended at `{command}`: {await _errors.WaitAsync(cancellationToken)}");
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _process.Kill();
        _process.Dispose();
    }
}
