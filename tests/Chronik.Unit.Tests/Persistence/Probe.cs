using System.Threading.Channels;
using Akka.Actor;

namespace Chronik.Persistence.Tests;

/// <summary>An actor that keeps its messages for a test.</summary>
internal sealed class Probe
{
    private readonly Channel<object> _messages = Channel.CreateUnbounded<object>();

    public Probe(ActorSystem system)
    {
        ChannelWriter<object> writer = _messages.Writer;
        Ref = system.ActorOf(Props.Create(() => new Collector(writer)));
    }

    public IActorRef Ref { get; }

    /// <summary>The next message, which must have this type.</summary>
    public async Task<T> ExpectAsync<T>() => Assert.IsType<T>(await ExpectAnyAsync());

    public Task<object> ExpectAnyAsync() => _messages.Reader.ReadAsync().AsTask().WaitAsync(Eventually.Timeout);

    private sealed class Collector(ChannelWriter<object> writer) : UntypedActor
    {
        protected override void OnReceive(object message) => writer.TryWrite(message);
    }
}
