using System.IO.Pipelines;
using System.Text;
using Microsoft.AspNetCore.Connections;

namespace Pico.Cli.Demo;

/// <summary>The customer's TCP service. It numbers the lines of each connection, so its answer shows whether a connection is still the same.</summary>
internal static class DemoTcpService
{
    /// <summary>Serves one connection until its client ends it.</summary>
    public static async Task AnswerAsync(ConnectionContext connection)
    {
        var (input, output) = (connection.Transport.Input, connection.Transport.Output);
        long lines = 0;
        ReadResult read;
        do
        {
            read = await input.ReadAsync();
            var answers = new StringBuilder();
            foreach (var part in read.Buffer)
            {
                for (var count = part.Span.Count((byte)'\n'); count > 0; count--)
                    answers.Append($"{DemoCustomer.Name} got line {++lines} of this connection\n");
            }

            input.AdvanceTo(read.Buffer.End);
            await output.WriteAsync(Encoding.ASCII.GetBytes(answers.ToString()));
        }
        while (!read.IsCompleted);
    }
}
