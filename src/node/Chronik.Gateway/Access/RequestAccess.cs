using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Security;

namespace Chronik.Gateway.Access;

/// <summary>
/// What one request may do. Before a handler serves a request, it says here which permissions the request needs. Exists only while ACLs
/// are checked.
/// </summary>
internal sealed class RequestAccess<TResponse>(AccessControl control, MetadataImage metadata, Client client, short version)
    where TResponse : class, IResponseMessage
{
    private List<Action<TResponse>>? _answerChanges;
    private HashSet<object>? _denied;

    public short Version => version;

    public Client Client => client;

    /// <summary>The metadata at the time of the request.</summary>
    public MetadataImage Metadata => metadata;

    /// <summary>False when the handler has not said which permissions the request needs, which is a mistake.</summary>
    public bool IsDecided { get; private set; }

    /// <summary>The error that refuses the whole request.</summary>
    public KafkaError Refusal { get; private set; }

    /// <summary>The complete answer to a refused request, if the handler has built one instead of naming an error.</summary>
    public TResponse? Answer { get; private set; }

    /// <summary>True if filtering has removed all items of the request.</summary>
    public bool IsEmpty { get; private set; }

    /// <summary>Declares that the request needs no permission.</summary>
    public void RequireNothing() => IsDecided = true;

    /// <summary>Refuses the whole request unless the client has a permission.</summary>
    /// <returns>False when the request is refused.</returns>
    public bool Require(AclOperation operation, AclResource resource)
    {
        IsDecided = true;
        if (Refusal == KafkaError.None && !Allows(operation, resource)) Refusal = resource.Error;
        return Refusal == KafkaError.None;
    }

    /// <summary>Refuses the whole request.</summary>
    public void Refuse(KafkaError error)
    {
        IsDecided = true;
        Refusal = error;
    }

    /// <summary>Refuses the whole request with an answer of its own.</summary>
    public void Refuse(TResponse answer)
    {
        IsDecided = true;
        Answer = answer;
    }

    /// <summary>Whether the client has a permission. Asking also sets <see cref="IsDecided"/>.</summary>
    /// <param name="operation">What it does.</param>
    /// <param name="resource">With what.</param>
    /// <param name="isAudited">False when a refusal only leads to another check, or to a shorter answer.</param>
    public bool Allows(AclOperation operation, in AclResource resource, bool isAudited = true)
    {
        IsDecided = true;
        return control.Allows(client, operation, resource.Type, resource.Name, isAudited);
    }

    /// <summary>Whether the client may do something with at least one resource of a type that may exist.</summary>
    public bool AllowsAny(AclOperation operation, AclResourceType type) => control.AllowsAny(client, operation, type);

    /// <summary>
    /// Takes the items out of a request that the client may not use, so that the handler never sees them, and adds them to the answer.
    /// </summary>
    /// <param name="items">The items of the request; null: there is nothing to check.</param>
    /// <param name="operation">What the request does with them.</param>
    /// <param name="resourceOf">Their resource; null: an unknown one, which the handler refuses.</param>
    /// <param name="add">Adds a refused item to the answer.</param>
    public void Filter<T>(
        List<T>? items, AclOperation operation, Func<T, AclResource?> resourceOf, Action<TResponse, T, KafkaError> add)
    {
        IsDecided = true;
        if (items is null) return;
        List<(T Item, KafkaError Error)> denied = RemoveDenied(items, operation, resourceOf);
        if (denied.Count == 0) return;
        IsEmpty |= items.Count == 0;
        AmendAnswer(answer =>
        {
            foreach ((T item, KafkaError error) in denied) add(answer, item, error);
        });
    }

    /// <summary>Takes the items out of a request for which a check returns a refusal, and adds them to the answer.</summary>
    public void Filter<T>(List<T> items, Func<T, ItemResult?> check, Action<TResponse, T, ItemResult> add)
    {
        IsDecided = true;
        int refused = items.RemoveAll(item =>
        {
            if (check(item) is not { } refusal) return false;
            AmendAnswer(answer => add(answer, item, refusal));
            return true;
        });
        IsEmpty |= refused > 0 && items.Count == 0;
    }

    /// <summary>Takes the items out of a list that the client may not use.</summary>
    /// <returns>The items with the error for each.</returns>
    public List<(T Item, KafkaError Error)> RemoveDenied<T>(List<T> items, AclOperation operation, Func<T, AclResource?> resourceOf)
    {
        IsDecided = true;
        List<(T, KafkaError)> denied = [];
        items.RemoveAll(item =>
        {
            if (resourceOf(item) is not { } resource || Allows(operation, resource)) return false;
            denied.Add((item, resource.Error));
            return true;
        });
        return denied;
    }

    /// <summary>Marks an item of the request that the client may not use.</summary>
    public void Deny(object item) => (_denied ??= new(ReferenceEqualityComparer.Instance)).Add(item);

    /// <summary>Whether an item was marked.</summary>
    public bool IsDenied(object item) => _denied?.Contains(item) == true;

    /// <summary>Registers a change that <see cref="ApplyAmendments"/> applies to the answer before the client gets it.</summary>
    public void AmendAnswer(Action<TResponse> change)
    {
        IsDecided = true;
        (_answerChanges ??= []).Add(change);
    }

    /// <summary>Applies the registered changes to the answer, once.</summary>
    public void ApplyAmendments(TResponse answer)
    {
        List<Action<TResponse>> changes = _answerChanges ?? [];
        _answerChanges = null;
        foreach (Action<TResponse> change in changes) change(answer);
    }

    /// <summary>The topic behind an id; null for an unknown one.</summary>
    public AclResource? Topic(Guid id) =>
        Metadata.TopicsById.TryGetValue(new TopicId(id), out TopicImage? topic) ? AclResource.Topic(topic.Name) : null;
}
