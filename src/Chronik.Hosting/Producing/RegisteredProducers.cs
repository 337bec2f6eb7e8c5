using System.Collections.Concurrent;
using Akka.Actor;
using Chronik.Server.Configuration;

namespace Chronik.Hosting;

/// <summary>The actors of WithChronikProducer, by type and topic. Akka's registry has room for only one of each type.</summary>
internal sealed class RegisteredProducers(ActorSystem system) : IExtension
{
    private readonly ConcurrentDictionary<(Type Type, string Topic), IActorRef> _actors = new();

    public static RegisteredProducers Of(ActorSystem system) => system.WithExtension<RegisteredProducers, Id>();

    /// <exception cref="ChronikStartException">There is such a producer already.</exception>
    public IActorRef Start<T>(string topic, ChronikProducerOptions options)
        where T : class
    {
        if (_actors.ContainsKey((typeof(T), topic)))
            throw new ChronikStartException($"{CallOf<T>(topic)} is called twice: remove one call.");

        // Several types may go to one topic. No topic has a tilde, so the names cannot collide.
        int earlier = _actors.Keys.Count(key => key.Topic == topic);
        string name = earlier == 0 ? $"chronik-producer-{topic}" : $"chronik-producer-{topic}~{earlier + 1}";
        return _actors[(typeof(T), topic)] = system.ActorOf(ChronikProducer<T>.Props(topic, options), name);
    }

    /// <exception cref="InvalidOperationException">There is no such producer.</exception>
    public IActorRef Get<T>(string topic) => _actors.GetValueOrDefault((typeof(T), topic))
        ?? throw new InvalidOperationException($"There is no such producer: call {CallOf<T>(topic)} before you add actors that use it.");

    private static string CallOf<T>(string topic) => $"WithChronikProducer<{typeof(T).Name}>(\"{topic}\")";

    private sealed class Id : ExtensionIdProvider<RegisteredProducers>
    {
        public override RegisteredProducers CreateExtension(ExtendedActorSystem system) => new(system);
    }
}
