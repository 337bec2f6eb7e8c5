namespace Chronik.Simulation.World;

/// <summary>
/// Events that the broker does not survive yet, so default seeds leave them out. KnownFaultTests shows that the simulator finds each.
/// To cure one, remove its name here, and let its event happen in every run.
/// </summary>
internal enum KnownFault
{
    None,

    /// <summary>A target is created again with fewer partitions, while a move to its last one is open.</summary>
    SmallerTarget,

    /// <summary>A record fits into a frame, but the call that moves it does not.</summary>
    LargeMove,

    /// <summary>schedule.resume.at must repeat a record whose id was used again after its delivery.</summary>
    ResumeReusedId,

    /// <summary>schedule.resume.at changes, and a leader with late metadata takes the former value for a new one.</summary>
    ResumeTwice,
}
