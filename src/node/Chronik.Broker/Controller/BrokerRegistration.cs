using Akka.Actor;
using Akka.Event;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Broker.Controller;

/// <summary>Registers this broker, and repeats that until the metadata contains the registration.</summary>
internal sealed class BrokerRegistration(ControllerSetup setup, CommandRouter router, ILoggingAdapter logger)
{
    private bool _isInProgress;
    private string? _refusalLogged; // Each refusal is logged once, although the node retries every second.
    private bool _wasRegistered; // True when the metadata has contained this process.

    /// <summary>True when the metadata contains this broker's current registration.</summary>
    public bool IsUpToDateIn(MetadataImage image) =>
        image.Brokers.TryGetValue(setup.Registration.Id, out BrokerImage? known) && known.IsAs(setup.Registration.ToImage());

    /// <summary>True when the registration in the metadata is of this process.</summary>
    public bool HasThisProcessIn(MetadataImage image) =>
        image.Brokers.TryGetValue(setup.Registration.Id, out BrokerImage? known) && known.Incarnation == setup.Registration.Incarnation;

    /// <summary>
    /// True when an operator has removed this process's broker while it was unreachable. A process that starts later with the same data
    /// directory registers again. Each call also remembers whether the image contains this process, to detect a later removal.
    /// </summary>
    public bool IsRemovedFrom(MetadataImage image)
    {
        _wasRegistered |= HasThisProcessIn(image);
        return _wasRegistered && image.Brokers.GetValueOrDefault(setup.Registration.Id)?.Directory != setup.Registration.Directory;
    }

    /// <summary>Sends the registration to the controller, unless one is already on its way.</summary>
    /// <param name="answer">Receives <see cref="RegistrationEnded"/>.</param>
    public void Submit(IActorRef answer)
    {
        if (_isInProgress || router.Controller is not { IsSome: true }) return;
        _isInProgress = true;
        router.SubmitAsync(setup.Registration, setup.CheckInterval * 3).ContinueWith(
            ended => answer.Tell(new RegistrationEnded(Refusal(ended)), ActorRefs.NoSender), TaskScheduler.Default);
    }

    public void OnRegistrationEnded(RegistrationEnded ended)
    {
        _isInProgress = false;
        ItemResult? refused = ended.Refusal;
        if (refused is { Error: KafkaError.UnsupportedVersion, Message: { } reason }) setup.Refused(reason); // Retrying cannot help.
        string? refusal = refused is null ? null : $"{refused.Error}, {refused.Message}";
        if (refusal is not null && refusal != _refusalLogged)
            logger.Warning("the controller refused this broker's registration: {0}", refusal);
        _refusalLogged = refusal;
    }

    /// <summary>The refusal of the registration. Null when it was accepted, or when the asked node is no longer the controller.</summary>
    private static ItemResult? Refusal(Task<CommandDone> registered) =>
        registered is { IsCompletedSuccessfully: true, Result.Results: [{ Error: not KafkaError.None } refused] } ? refused : null;
}

/// <summary>To the controller's actor, from itself: the result of a registration.</summary>
internal sealed record RegistrationEnded(ItemResult? Refusal);
