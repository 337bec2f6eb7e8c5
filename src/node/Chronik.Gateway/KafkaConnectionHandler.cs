using Akka.Actor;
using Chronik.Gateway.Handlers;
using Chronik.Gateway.Network;
using Microsoft.AspNetCore.Connections;

namespace Chronik.Gateway;

/// <summary>
/// Kestrel calls this for each connection to a Kafka listener. Counts the connection, has an actor created for it, and
/// reads from it until it ends.
/// </summary>
/// <param name="connections">The actor of <see cref="ConnectionsActor.Props"/>.</param>
/// <param name="files">How many connections the process has file descriptors for now; null for no such limit.</param>
/// <param name="openFiles">The process's limit of open files, for messages.</param>
internal sealed class KafkaConnectionHandler(
    GatewayServices services, IActorRef connections, Func<int>? files = null, int openFiles = int.MaxValue) : ConnectionHandler
{
    private readonly ConnectionLimits _limits = new(services, files, openFiles);

    internal ApiTable Apis { get; } = new(services);

    public override async Task OnConnectedAsync(ConnectionContext connection)
    {
        Admission admission = _limits.Enter(connection, services.Metrics.ConnectionOpened());
        try
        {
            if (!admission.IsServed)
            {
                services.Metrics.CountError("connections");
                if (admission.Wait > TimeSpan.Zero)
                {
                    await Task.Delay(admission.Wait, services.Time, connection.ConnectionClosed)
                        .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                }

                connection.Abort();
                return;
            }

            KafkaConnection kafka = new(services.NextConnectionId(), connection, services);
            if (kafka.Refusal is { } refusal)
            {
                services.LoginLog.Failed(kafka.Client, refusal);
                return;
            }

            if (kafka.Login is { } login && !await login.RunAsync(Apis.Versions.Answer, kafka.Stopping).ConfigureAwait(false)) return;
            connections.Tell(new ConnectionsActor.Accepted(kafka, Apis), ActorRefs.NoSender);
            await kafka.RunAsync().ConfigureAwait(false);
        }
        finally
        {
            _limits.Leave(admission);
            services.Metrics.ConnectionClosed();
        }
    }
}
