using System.Text;
using Akka.Actor;
using Akka.Hosting;
using Chronik.Hosting;
using Chronik.Metadata;
using Chronik.Security;
using Chronik.Server.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

(string brokers, string password, string caFile, string topic) = (args[0], args[1], args[2], args[3]);

ConfigChange change = new("retention.ms", ConfigOperation.Set, "3600000");
TrustStore trusted = CertificateFile.ReadTrusted(File.ReadAllBytes(caFile), null, problem => Report(problem));
Report($"{change.Operation} {change.Key} of a {ConfigResourceKind.Topic}, trust {trusted.Certificates[0].Subject}");

try
{
    using IHost refused = CreateHost(options => options.User = "admin", new());
    await refused.StartAsync();
}
catch (ChronikStartException e)
{
    Report(e.Message);
}

RemoteChronikOptions read = new();
Connect(read);
Report($"{read.User} as {read.ClientId}/{read.InstanceName} with {read.SaslMechanism}, TLS {read.Tls}");
Report($"secrets {read.Password == password && read.CaPem is not null && read.ClientCertificate is null}");

TaskCompletionSource<string?> handled = new(TaskCreationOptions.RunContinuationsAsynchronously);
using IHost host = CreateHost(Connect, handled);
await host.StartAsync();
IActorRef producer = host.Services.GetRequiredService<IRequiredActor<ChronikProducer<Order>>>().ActorRef;
await producer.Ask<Produced>(new Produce<Order>("anna", new("nothing")));
Produced written = await producer.Ask<Produced>(new Produce<Order>("anna", new("tea")));
Report($"{await handled.Task} at offset {written.Offset}");
await host.StopAsync();

static void Report(string text) => Console.WriteLine($"> {text}");

void Connect(RemoteChronikOptions options)
{
    options.User = "admin";
    options.Password = password;
    options.SaslMechanism = "SCRAM-SHA-512";
    options.Tls = true;
    options.CaPem = File.ReadAllText(caFile);
    options.ClientCertificate = null;
    options.ClientCertificateChain.Clear();
    options.ClientId = "shop";
    options.InstanceName = "first";
    options.Topics[topic] = 1;
    options.TopicSettings[topic] = new() { [change.Key] = change.Value! };
}

IHost CreateHost(Action<RemoteChronikOptions> connect, TaskCompletionSource<string?> accepted)
{
    HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
    builder.Services.AddAkka("shop", akka => akka
        .WithRemoteChronik(brokers, connect)
        .WithChronikSerializer(new OrderText())
        .WithChronikProducer<Order>(topic));
    builder.Services.AddChronikQueue<string>(brokers, topic, group: topic, HandleAsync, queue => connect(queue.Connection));
    return builder.Build();

    Task HandleAsync(Received<string> job, IServiceProvider services, CancellationToken stop)
    {
        Report($"attempt {job.DeliveryCount} for {job.Value}");
        if (job.Value == "nothing") throw new RejectRecordException("The order is empty.");
        accepted.TrySetResult(job.Value);
        return Task.CompletedTask;
    }
}

internal sealed record Order(string Goods);

internal sealed class OrderText : IRecordSerializer<Order>
{
    public Order Deserialize(ReadOnlySpan<byte> bytes) => new(Encoding.UTF8.GetString(bytes));

    public byte[] Serialize(Order value) => Encoding.UTF8.GetBytes(value.Goods);
}
