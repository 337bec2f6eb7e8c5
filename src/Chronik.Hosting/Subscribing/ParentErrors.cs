using Akka.Actor;
using Akka.Event;

namespace Chronik.Hosting;

/// <summary>
/// Keeps the exception that a supervisor logs for a subscription's parent: Akka.NET tells a child nothing about it. This is no actor,
/// because the exception must be here before the subscription stops.
/// </summary>
internal sealed class ParentErrors(ActorSystem system, IActorRef parent) : MinimalActorRef
{
    private readonly string _source = parent.Path.ToString();
    private Exception? _last;

    public override ActorPath Path { get; } = ((ExtendedActorSystem)system).Provider.TempPath();

    public override IActorRefProvider Provider => ((ExtendedActorSystem)system).Provider;

    public void Listen() => system.EventStream.Subscribe(this, typeof(Error));

    public void StopListening() => system.EventStream.Unsubscribe(this);

    /// <summary>The last exception since the call before; null if none was logged.</summary>
    public Exception? TakeLastException() => Interlocked.Exchange(ref _last, null);

    protected override void TellInternal(object message, IActorRef sender)
    {
        if (message is Error { Cause: { } cause } error && error.LogSource == _source) Volatile.Write(ref _last, cause);
    }
}
