using System.Diagnostics;
using Chronik.Server.Configuration;
using Microsoft.Extensions.Logging;

namespace Chronik.Client;

/// <summary>Makes the workers of a <see cref="ChronikClient"/>, whose handlers get a <see cref="Job{T}"/>.</summary>
internal sealed class ClientQueues(ClientCluster cluster, ClientValues values, ClientTelemetry telemetry, ILogger log)
{
    private readonly QueueTypes _types = new();

    /// <exception cref="ChronikStartException">An option is not understood, or the type cannot be read in this group.</exception>
    public QueueWorker CreateWorker<T>(string topic, string group, QueueOptions options, Func<Job<T>, CancellationToken, Task> handler)
    {
        values.Validate<T>();
        ShareOptions share = options.For(topic, group, cluster.Options.User) with
        {
            WorkerName = cluster.Options.WorkerName,
            DerivedType = values.DerivedNameOf<T>(),
            CreateTopic = connections => CreateTopicsAsync(topic, connections),
            RecreateTopic = cluster.IsConfigured(topic) ? stop => RecreateTopicAsync(topic, stop) : null,
        };
        Traces traces = cluster.TracesOf(topic, group);
        SiblingLog siblings = new($"group {group}", topic, log.Inform);
        QueueWorker worker = new(cluster.Dialer, share, job => new(Read(share, job, traces, siblings, handler)), log)
        {
            Telemetry = telemetry,
        };
        _types.Add(worker, new(cluster.Options.BootstrapServers, topic, group), typeof(T));
        return worker;
    }

    /// <summary>Runs a worker without a host. The client's timeout takes the place of the host's time to stop.</summary>
    public async Task RunAsync(IWorker worker, CancellationToken cancel)
    {
        using CancellationTokenSource stop = CancellationTokenSource.CreateLinkedTokenSource(cancel, cluster.Stop);
        using CancellationTokenSource abort = CancellationTokenSource.CreateLinkedTokenSource(cluster.Stop);
        using CancellationTokenRegistration stopping = cancel.Register(() => abort.CancelAfter(cluster.Options.Timeout));
        try
        {
            await Task.Run(() => worker.RunAsync(stop.Token, abort.Token), CancellationToken.None).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            throw ChronikException.Of(e);
        }
        finally
        {
            _types.Remove(worker);
        }
    }

    private async Task CreateTopicsAsync(string topic, KafkaCluster connections)
    {
        await cluster.CreateTopicsAsync().WaitAsync(connections.Stop);
        await cluster.TryCreateTopicAsync(connections, topic, needsSettings: false);
    }

    private async Task RecreateTopicAsync(string topic, CancellationToken stop)
    {
        using KafkaCluster connections = new(cluster.Dialer, cluster.Options.AnswerTimeout, stop);
        try
        {
            await cluster.TryCreateTopicAsync(connections, topic, needsSettings: false);
        }
        catch (ChronikStartException e)
        {
            // The worker must not stop for this refusal, because an administrator may still create the topic.
            throw new ClientException(e.Message) { IsTemporary = true };
        }
    }

    private JobCall Read<T>(
        ShareOptions share, Job acquired, Traces traces, SiblingLog siblings, Func<Job<T>, CancellationToken, Task> handler)
    {
        ReadRecord record = acquired.Record;
        Activity? span = traces.StartProcess(record, out _);
        try
        {
            Job<T> job = Job<T>.Read(values, share.Topic, record, acquired.DeliveryCount);
            return new JobCall(span, Failure: null, stop => handler(job, stop));
        }
        catch (SiblingException sibling)
        {
            siblings.Add(sibling);
            Traces.EndSpan(span);
            return new JobCall(span, sibling, Handle: null);
        }
        catch (Exception e)
        {
            Traces.EndSpan(span, SpanError.Of(e));
            return new JobCall(span, e, Handle: null);
        }
    }
}
