package meshdir

// MaxVerifiers is the size limit, in bytes, of the users file that a mesh distributes. It holds about 2,800 users.
const MaxVerifiers = 1 << 20
