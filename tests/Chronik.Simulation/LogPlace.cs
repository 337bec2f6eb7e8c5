namespace Chronik.Simulation;

internal readonly record struct LogPlace(Group Group, long Offset)
{
    public override string ToString() => $"{Offset} of {Group.Check.Name}";
}
