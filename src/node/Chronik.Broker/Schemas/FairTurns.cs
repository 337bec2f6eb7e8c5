namespace Chronik.Broker.Schemas;

/// <summary>A semaphore that serves users in rotation, so that a user's many requests delay only that user. Thread-safe.</summary>
/// <param name="turns">How many callers may hold the semaphore at once. A turn is one such permit.</param>
/// <param name="forOneUser">How many of the turns one user may have at once.</param>
internal sealed class FairTurns(int turns, int forOneUser)
{
    private readonly Lock _lock = new();
    private readonly Dictionary<string, User> _users = [];
    private long _sequence;
    private int _turnsTaken;

    /// <summary>Call <see cref="Leave"/> afterwards, unless the task is cancelled.</summary>
    public Task EnterAsync(string name, CancellationToken stop)
    {
        if (stop.IsCancellationRequested) return Task.FromCanceled(stop);
        lock (_lock)
        {
            if (!_users.TryGetValue(name, out User? user))
            {
                user = new User { Since = NextSequence() };
                _users[name] = user;
            }

            LinkedListNode<Waiter> place = user.Waiting.AddLast(new Waiter());
            GrantNextTurn();
            bool isStillWaiting = place.List is not null;
            if (isStillWaiting) place.Value.OnStop = stop.Register(() => Withdraw(name, place, stop));
            return place.Value.Task;
        }
    }

    public void Leave(string name)
    {
        lock (_lock)
        {
            _turnsTaken--;
            _users[name].Taken--;
            _users[name].Since = NextSequence();
            ForgetIfIdle(name);
            GrantNextTurn();
        }
    }

    private void Withdraw(string name, LinkedListNode<Waiter> place, CancellationToken stop)
    {
        lock (_lock)
        {
            if (!place.Value.TrySetCanceled(stop)) return;
            place.List!.Remove(place);
            ForgetIfIdle(name);
        }
    }

    private long NextSequence() => ++_sequence;

    private void ForgetIfIdle(string name)
    {
        if (_users[name] is { Taken: 0, Waiting.Count: 0 }) _users.Remove(name);
    }

    private void GrantNextTurn()
    {
        if (_turnsTaken == turns) return;
        IEnumerable<User> eligible = _users.Values.Where(user => user.Waiting.Count > 0 && user.Taken < forOneUser);
        User? next = eligible.MinBy(user => (user.Taken, user.Since));
        if (next is null) return;
        Waiter waiter = next.Waiting.First!.Value;
        next.Waiting.RemoveFirst();
        next.Taken++;
        _turnsTaken++;
        waiter.OnStop.Unregister();
        waiter.SetResult();
    }

    private sealed class User
    {
        public LinkedList<Waiter> Waiting { get; } = [];

        public int Taken { get; set; }

        /// <summary>The sequence number at which the user arrived, or last ended a turn.</summary>
        public long Since { get; set; }
    }

    private sealed class Waiter() : TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public CancellationTokenRegistration OnStop { get; set; }
    }
}
