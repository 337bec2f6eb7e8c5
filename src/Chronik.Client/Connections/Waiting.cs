using System.Runtime.CompilerServices;

namespace Chronik.Client;

internal static class Waiting
{
    /// <summary>Waits until a task ends, also by a timeout, a cancellation or a failure.</summary>
    public static ConfiguredTaskAwaitable Quietly(this Task task) => task.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
}
