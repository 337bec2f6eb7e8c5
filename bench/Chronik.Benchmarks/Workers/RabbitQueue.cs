using RabbitMQ.Client;
using RabbitMQ.Client.Events;

namespace Chronik.Benchmarks;

/// <summary>A quorum queue of RabbitMQ. The sender uses the node that leads it, and the workers use all nodes in turn.</summary>
internal sealed class RabbitQueue(string[] nodes, string name, IChannel sender) : IWorkQueue
{
    private readonly BasicProperties _persistent = new() { Persistent = true };
    private readonly List<IChannel> _workers = [];

    public static async Task<IWorkQueue> DeclareAsync(string servers, string name)
    {
        string[] nodes = servers.Split(',');
        IChannel sender = await OpenAsync(nodes[0], new(publisherConfirmationsEnabled: true, publisherConfirmationTrackingEnabled: true));
        Dictionary<string, object?> arguments = new() { ["x-queue-type"] = "quorum", ["x-quorum-initial-group-size"] = nodes.Length };
        await sender.QueueDeclareAsync(name, durable: true, exclusive: false, autoDelete: false, arguments);
        return new RabbitQueue(nodes, name, sender);
    }

    public Task SendAsync(byte[] job) => sender.BasicPublishAsync(exchange: "", name, mandatory: false, _persistent, job).AsTask();

    public async Task AddWorkerAsync(ushort limit, Func<ReadOnlyMemory<byte>, Task> handler)
    {
        CreateChannelOptions options =
            new(publisherConfirmationsEnabled: false, publisherConfirmationTrackingEnabled: false, consumerDispatchConcurrency: limit);
        IChannel channel = await OpenAsync(nodes[_workers.Count % nodes.Length], options);
        _workers.Add(channel);
        await channel.BasicQosAsync(prefetchSize: 0, limit, global: false);
        AsyncEventingBasicConsumer consumer = new(channel);
        consumer.ReceivedAsync += async (_, job) =>
        {
            await handler(job.Body);
            await channel.BasicAckAsync(job.DeliveryTag, multiple: false);
        };
        await channel.BasicConsumeAsync(name, autoAck: false, consumer);
    }

    private static async Task<IChannel> OpenAsync(string node, CreateChannelOptions options)
    {
        IConnection connection = await new ConnectionFactory { Uri = new Uri($"amqp://{node}") }.CreateConnectionAsync();
        return await connection.CreateChannelAsync(options);
    }
}
