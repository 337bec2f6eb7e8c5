namespace Chronik.Server.Configuration.Hocon;

/// <summary>
/// Replaces substitutions by the value at that path of the same text, or else by an environment variable. A value that refers to itself
/// gets its previous value.
/// </summary>
internal sealed class HoconResolver(HoconValue root, Func<string, string?> environment, Func<int, string, Exception> error)
{
    private readonly HashSet<object> _inProgress = new(ReferenceEqualityComparer.Instance);
    private readonly HashSet<object> _done = new(ReferenceEqualityComparer.Instance);

    /// <summary>The last substitution that was replaced, for errors that appear only in the result.</summary>
    private HoconSubstitution? _lastSubstitution;

    /// <summary>True if the last look-up found a value that is still being resolved and has no previous value.</summary>
    private bool _isCircular;

    public void Resolve() => ResolveTree(root);

    private void ResolveTree(HoconValue value)
    {
        ResolveOne(value);
        foreach (HoconPiece piece in value.Pieces)
        {
            if (piece is not (HoconObject or HoconList) || _done.Contains(piece)) continue;
            if (!_inProgress.Add(piece)) throw error(_lastSubstitution!.Position, $"${{{_lastSubstitution.Name}}} contains itself");
            if (piece is HoconObject child) ResolveMembers(child);
            else ResolveElements((HoconList)piece);
            _inProgress.Remove(piece);
            _done.Add(piece);
        }
    }

    private void ResolveMembers(HoconObject target)
    {
        foreach (HoconValue value in target.Members.Values) ResolveTree(value);
        List<string> undefined =
            [.. target.Members.Where(member => member.Value.State == HoconState.Undefined).Select(member => member.Key)];
        foreach (string key in undefined) target.Members.Remove(key);
    }

    private void ResolveElements(HoconList list)
    {
        foreach (HoconValue element in list.Items) ResolveTree(element);
        list.Items.RemoveAll(static element => element.State == HoconState.Undefined);
    }

    /// <summary>Resolves the pieces of one value, but not the members of objects in it.</summary>
    private void ResolveOne(HoconValue value)
    {
        if (value.State != HoconState.Deferred) return;
        value.State = HoconState.Resolving;
        List<HoconPiece> pieces = new(value.Pieces.Count);
        int position = 0;
        foreach (HoconPiece piece in value.Pieces)
        {
            if (piece is not HoconSubstitution substitution)
            {
                pieces.Add(piece);
                continue;
            }

            position = substitution.Position;
            if (Find(substitution) is not { } found) continue;
            if (substitution.Appends && found.List is null) throw error(position, $"{substitution.Name} is not a list, += is not possible");
            pieces.AddRange(found.Pieces);
            _lastSubstitution = substitution;
        }

        // The previous value stays if the new one is empty. If both are objects, the new one is merged over it.
        HoconValue? before = value.Previous;
        if (before is not null) ResolveOne(before);
        value.Previous = null;
        value.Pieces.Clear();
        value.Pieces.AddRange(pieces);
        HoconMerge.Join(value, message => error(position, message));
        if (before is { State: HoconState.Plain })
        {
            if (value.Pieces.Count == 0) value.Pieces.AddRange(before.Pieces);
            else if (before.Object is { } older && value.Object is { } newer) value.Become(HoconMerge.Merge(older, newer));
            HoconMerge.Replace(before, value);
        }

        value.State = value.Pieces.Count == 0 ? HoconState.Undefined : HoconState.Plain;
    }

    private HoconValue? Find(HoconSubstitution substitution)
    {
        _isCircular = false;
        if (Follow(substitution.Path, 0, root) is { } found) return found;
        bool isCircular = _isCircular; // Set by Follow.
        if (environment(substitution.Name) is { } variable) return HoconValue.Of(variable);
        if (substitution.IsOptional) return null;
        throw error(substitution.Position, isCircular
            ? $"${{{substitution.Name}}} refers to itself"
            : $"${{{substitution.Name}}} is neither a path of this file nor an environment variable");
    }

    /// <summary>The value at the rest of a path, or null. Resolves the values on the way, and sets <c>_isCircular</c> at a cycle.</summary>
    private HoconValue? Follow(List<string> path, int index, HoconValue value)
    {
        if (value.State == HoconState.Resolving)
        {
            // Within its own definition, a value means its previous value.
            if (value.Previous is not null) return Follow(path, index, value.Previous);
            _isCircular = true;
            return null;
        }

        ResolveOne(value);
        if (value.State == HoconState.Undefined) return null;
        if (index == path.Count) return value;
        return value.Object?.Members.GetValueOrDefault(path[index]) is { } child ? Follow(path, index + 1, child) : null;
    }
}
