using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;

namespace Chronik.Server.Hosting;

/// <summary>The client's end of a Kafka connection to a broker in the same process, without a socket.</summary>
/// <param name="Requests">Takes requests. Closing it ends the connection; a request that still waits gets its answer, or fails.</param>
/// <param name="Answers">Has the answers.</param>
internal sealed record InProcessConnection(Stream Requests, Stream Answers)
{
    /// <summary>Connects to a broker.</summary>
    /// <param name="serve">The broker's method that serves a connection until it ends.</param>
    /// <param name="stopped">Completes when the broker has stopped.</param>
    /// <param name="name">Names the connection.</param>
    public static InProcessConnection Open(Func<ConnectionContext, Task> serve, Task stopped, string name)
    {
        Pipe requests = new(new PipeOptions(useSynchronizationContext: false));
        Pipe answers = new(new PipeOptions(useSynchronizationContext: false));
        Ends broker = new(requests.Reader, answers.Writer);
        Ends client = new(answers.Reader, requests.Writer);
        _ = ServeAsync(serve, stopped, new DefaultConnectionContext(name, broker, client));
        return new InProcessConnection(requests.Writer.AsStream(), answers.Reader.AsStream());
    }

    private static async Task ServeAsync(Func<ConnectionContext, Task> serve, Task stopped, DefaultConnectionContext connection)
    {
        // Kestrel tells its connections when the broker stops. Without that, a late one would wait for ever for its actor.
        using Lifetime lifetime = new();
        connection.Features.Set<IConnectionLifetimeNotificationFeature>(lifetime);
        try
        {
            Task served = serve(connection);
            await Task.WhenAny(served, stopped).ConfigureAwait(false);
            lifetime.RequestClose();
            connection.Transport.Input.CancelPendingRead();
            await served.ConfigureAwait(false);
        }
        finally
        {
            await connection.Transport.Input.CompleteAsync().ConfigureAwait(false);
            await connection.Transport.Output.CompleteAsync().ConfigureAwait(false);
        }
    }

    private sealed class Lifetime : IConnectionLifetimeNotificationFeature, IDisposable
    {
        private readonly CancellationTokenSource _closing = new();

        public Lifetime() => ConnectionClosedRequested = _closing.Token;

        public CancellationToken ConnectionClosedRequested { get; set; }

        public void RequestClose() => _closing.Cancel();

        public void Dispose() => _closing.Dispose();
    }

    private sealed record Ends(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
