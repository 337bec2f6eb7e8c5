using Akka.Actor;

namespace Chronik.Broker.Threads;

/// <summary>
/// Asks an actor of this process, without a timeout. Unlike after Akka's Ask, the caller continues on the <see cref="ActorThreads"/>, so
/// the answer wakes no thread of the pool.
/// </summary>
internal sealed class DirectAsk<TAnswer> : MinimalActorRef, IThreadPoolWorkItem
{
    private readonly TaskCompletionSource<TAnswer> _answered = new();
    private object? _answer;

    private DirectAsk(IActorRefProvider provider)
    {
        Provider = provider;
        Path = provider.TempPath();
    }

    public override IActorRefProvider Provider { get; }

    /// <summary>Unique, because Akka compares references by their paths. It is not registered, so other nodes cannot answer.</summary>
    public override ActorPath Path { get; }

    public static Task<TAnswer> SendAsync(IActorRef actor, object question)
    {
        DirectAsk<TAnswer> sender = new(((IInternalActorRef)actor).Provider);
        actor.Tell(question, sender);
        return sender._answered.Task;
    }

    void IThreadPoolWorkItem.Execute()
    {
        if (_answer is TAnswer answer) _answered.SetResult(answer);
        else _answered.SetException(new InvalidCastException($"expected a {typeof(TAnswer).Name}, but the answer is {_answer}"));
    }

    // The caller must not continue inside the actor that answers.
    protected override void TellInternal(object message, IActorRef sender)
    {
        if (Interlocked.CompareExchange(ref _answer, message, null) is null) ActorThreads.Queue(this);
    }
}
